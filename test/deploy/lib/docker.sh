#!/bin/sh
# `docker.sh FOLDER LINE IMAGE`, as process 1 of separate namespaces without a network: starts a Docker engine with its files in FOLDER, imports
# FOLDER/base as node:26-slim, types LINE, and uses the IMAGE that it builds.
set -eux
folder=$1 line=$2 image=$3
export DOCKER_HOST="unix://$folder/socket" DOCKER_CONFIG="$folder/client"

# The engine also writes to these places of the machine.
mkdir "$folder/etc" "$folder/work"
mount -t overlay -o "lowerdir=/etc,upperdir=$folder/etc,workdir=$folder/work" overlay /etc
rm -rf /etc/docker
for place in /run /opt; do mount -t tmpfs tmpfs "$place"; done
mount --bind -o ro /proc/sys/kernel /proc/sys/kernel

# With "." as the parent, no control group outlives its container.
dockerd --host "$DOCKER_HOST" --data-root "$folder/data" --cgroup-parent . --bridge none --iptables=false --log-level error &
until docker version >/dev/null 2>&1; do kill -0 $!; done
tar -C "$folder/base" -c . | docker import - node:26-slim

# Only the old builder is part of every Docker.
DOCKER_BUILDKIT=0 sh -c "$line"

trap 'docker logs node; docker rm --force node' EXIT
# Without a password, the node refuses to start, and names both ways out.
code=0
docker run --rm "$image" >"$folder/refusal" 2>&1 || code=$?
test $code = 2
grep -i 'root.\?password' "$folder/refusal"
grep -i 'trust.\?network' "$folder/refusal"

echo secret | install -m 644 /dev/stdin "$folder/root.password"
docker run --detach --name node --health-interval 200ms --health-start-period 30s \
  -v "$folder/root.password:/root.password:ro" -e KVORUM_ROOT_PASSWORD_FILE=/root.password "$image"
until docker inspect --format '{{.State.Health.Status}}' node | grep -v starting; do :; done
test "$(docker inspect --format '{{.State.Health.Status}}' node)" = healthy
as_root() { docker exec -e KVORUM_USER=root -e KVORUM_PASSWORD_FILE=/root.password node kvorum "$@"; }
as_root put hello world
test "$(as_root get hello)" = world
if docker exec node kvorum get hello; then exit 1; fi
docker stop node
test "$(docker wait node)" = 0

#!/bin/sh
# Runs a command as process 1 in separate namespaces: `unshare --net --mount --pid --fork --kill-child --mount-proc sh own-machine.sh COMMAND…`.
# Kubernetes' own folders are disks in memory, and names resolve as in pods. When the command ends, all its processes, mounts and networks disappear.
set -eu
for folder in /run /var/lib /var/log; do
  mount -t tmpfs -o mode=755 tmpfs "$folder"
done
mount --bind "$(dirname "$0")/../cluster/lib/resolv.conf" /etc/resolv.conf
exec "$@"

# A node of kvorum, and the command beside it: `docker build -t kvorum:0.7.0 .`. Settings are KVORUM_… variables (docs/configuration.md); those that are set
# below win over a configuration file. Other machines can reach the client port, so a node starts only with rights, client certificates or trustNetwork.

FROM node:26-slim AS build
WORKDIR /build
COPY . .
# Everything that compiles, then once more only what runs; both as locked. No `--mount` for a cache: it needs BuildKit, which not every Docker uses.
RUN npm ci --ignore-scripts \
 && npm run build \
 && npm ci --ignore-scripts --omit=dev --workspaces=false \
 && rm -r lib/types lib/cjs

FROM node:26-slim
LABEL org.opencontainers.image.title="kvorum" \
      org.opencontainers.image.description="A distributed, durable key-value store" \
      org.opencontainers.image.version="0.7.0" \
      org.opencontainers.image.licenses="Apache-2.0"
COPY --from=build /build/node_modules /app/node_modules
COPY --from=build /build/lib /app/lib
COPY package.json LICENSE NOTICE deploy/docker/healthcheck.mjs /app/
RUN ln -s /app/lib/bin.js /usr/local/bin/kvorum \
 && install -d -o node -g node -m 0700 /data
# With one arena, malloc keeps less freed memory, so keys and watches get more: docs/memory.md.
ENV NODE_ENV=production \
    MALLOC_ARENA_MAX=1 \
    KVORUM_DATA_DIR=/data/kvorum \
    KVORUM_CLIENT_ADDRESS=0.0.0.0:2379 \
    KVORUM_OPS_ADDRESS=127.0.0.1:2381
# The user "node" of the base image, as a number: Kubernetes can only check numbers for runAsNonRoot.
USER 1000:1000
WORKDIR /data
VOLUME /data
EXPOSE 2379 2380 7946 7946/udp
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=10s --timeout=3s --start-period=60s --retries=3 CMD ["node", "/app/healthcheck.mjs"]
ENTRYPOINT ["kvorum"]
CMD ["serve"]

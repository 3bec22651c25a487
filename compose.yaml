# Three nodes of kvorum, Prometheus and Grafana, to try them on one machine: `docker compose up --build` (docs/production.md#with-docker-compose).
# Nodes are at localhost:30080 to 30082, Prometheus at localhost:9090, Grafana at localhost:3000 with the dashboard "kvorum".
name: kvorum

x-node: &node
  image: kvorum:0.7.0
  # Made here, for node1; nobody else's image of that name is fetched.
  pull_policy: never
  user: "1000:1000"
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  restart: unless-stopped
  stop_grace_period: 30s
  networks:
    # One name for all of them: any may be asked for the others.
    default: { aliases: [nodes] }

x-settings: &settings
  KVORUM_JOIN: dns://nodes
  KVORUM_BOOTSTRAP_EXPECT: "3"
  KVORUM_PEER_ADDRESS: 0.0.0.0:2380
  KVORUM_GOSSIP_ADDRESS: 0.0.0.0:7946
  # For Prometheus, which needs no password there.
  KVORUM_OPS_ADDRESS: 0.0.0.0:2381
  # Only for a trial: programs on this machine and containers of this network can read and change everything.
  KVORUM_TRUST_NETWORK: "true"
  KVORUM_DEMO_ROUTES: "true"

services:
  node1:
    <<: *node
    build: .
    pull_policy: build
    environment:
      <<: *settings
      KVORUM_ADVERTISE_CLIENT_ADDRESS: node1:2379
      KVORUM_ADVERTISE_PEER_ADDRESS: node1:2380
      KVORUM_ADVERTISE_GOSSIP_ADDRESS: node1:7946
    ports: ["127.0.0.1:30080:2379"]
    volumes: ["node1:/data"]
  node2:
    <<: *node
    environment:
      <<: *settings
      KVORUM_ADVERTISE_CLIENT_ADDRESS: node2:2379
      KVORUM_ADVERTISE_PEER_ADDRESS: node2:2380
      KVORUM_ADVERTISE_GOSSIP_ADDRESS: node2:7946
    ports: ["127.0.0.1:30081:2379"]
    volumes: ["node2:/data"]
  node3:
    <<: *node
    environment:
      <<: *settings
      KVORUM_ADVERTISE_CLIENT_ADDRESS: node3:2379
      KVORUM_ADVERTISE_PEER_ADDRESS: node3:2380
      KVORUM_ADVERTISE_GOSSIP_ADDRESS: node3:7946
    ports: ["127.0.0.1:30082:2379"]
    volumes: ["node3:/data"]

  prometheus:
    image: prom/prometheus:v3.5.0
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ./deploy/docker/prometheus.yaml:/etc/prometheus/prometheus.yml:ro
      - ./deploy/helm/kvorum/files/alerts.yaml:/etc/prometheus/alerts.yaml:ro
      - prometheus:/prometheus
  grafana:
    image: grafana/grafana:12.1.1
    environment:
      # Whoever reaches the port may look.
      GF_AUTH_ANONYMOUS_ENABLED: "true"
    ports: ["127.0.0.1:3000:3000"]
    volumes:
      - ./deploy/docker/grafana:/etc/grafana/provisioning:ro
      - ./deploy/helm/kvorum/files/dashboard.json:/var/lib/grafana/dashboards/kvorum.json:ro
    depends_on: [prometheus]

volumes:
  node1:
  node2:
  node3:
  prometheus:

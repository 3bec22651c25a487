# Prometheus for compose.yaml, with the alert rules of the Helm chart.
global:
  scrape_interval: 5s
rule_files: [alerts.yaml]
scrape_configs:
  - job_name: kvorum
    static_configs:
      - targets: ["node1:2381", "node2:2381", "node3:2381"]

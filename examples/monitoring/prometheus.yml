# Prometheus for one RustDB server on the same machine. docs/operate/MONITORING.md tells how to scrape from another one.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml
  - cluster_alerts.yml

scrape_configs:
  - job_name: rustdb
    static_configs:
      - targets: ["127.0.0.1:5432"]

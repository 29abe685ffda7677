# What Prometheus reads of the Compose file's cluster. `instance` is a node's name, and storage nodes have their zone.
# Rules and dashboard tell storage nodes from compute nodes by the end of the job's name. For several clusters
# take a pair of jobs each, such as orders-storage and orders-compute.
global:
  scrape_interval: 15s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: sextant-storage
    static_configs:
      - {targets: ["az1-a:7101", "az1-b:7101"], labels: {zone: az1}}
      - {targets: ["az2-a:7101", "az2-b:7101"], labels: {zone: az2}}
      - {targets: ["az3-a:7101", "az3-b:7101"], labels: {zone: az3}}
    relabel_configs: &name_of_node
      - {source_labels: [__address__], regex: "([^:]+):.*", target_label: instance}

  - job_name: sextant-compute
    static_configs:
      - targets: ["writer:7201", "reader-1:7201", "reader-2:7201"]
    relabel_configs: *name_of_node

  - job_name: sextant-edge
    static_configs:
      - targets: ["edge:7301"]
    relabel_configs: *name_of_node

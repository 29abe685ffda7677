# Finds all agents and servers of a cluster by asking one agent. `instance` is a node's name.
#
# Rules and dashboard tell the kinds of nodes apart by the end of the job's name: sextant-agent, sextant-storage,
# sextant-edge and sextant-compute. The compute nodes of another database than main are in sextant.NAME-compute.
# For a second cluster, repeat the job with another word for "sextant" in the two `replacement` lines.
global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: sextant
    http_sd_configs:
      # This is the Compose file's. On Kubernetes the host is sextant.sextant, and elsewhere any machine.
      # Prometheus keeps the last list while that agent is down.
      - {url: "http://edge:7001/status", refresh_interval: 15s}
    relabel_configs:
      - {source_labels: [__meta_sextant_name], target_label: instance}
      - {source_labels: [__meta_sextant_machine], target_label: machine}
      # The metrics of a compute node have a label `zone` of their own.
      - {source_labels: [__meta_sextant_kind, __meta_sextant_zone], regex: "(?:agent|storage);(.*)", target_label: zone}
      - {source_labels: [__meta_sextant_database], regex: "(.+)", target_label: job, replacement: sextant.$1-compute}
      - source_labels: [__meta_sextant_kind, __meta_sextant_database]
        regex: "(.+);(?:main)?"
        target_label: job
        replacement: sextant-$1

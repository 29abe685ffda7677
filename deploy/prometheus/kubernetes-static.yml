# For deploy/kubernetes-static, which has no agents: pods are found by their labels, in the namespace sextant. Prometheus runs in the
# cluster, and its service account may list pods there.
global:
  scrape_interval: 15s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: sextant
    kubernetes_sd_configs:
      - {role: pod, namespaces: {names: [sextant]}}
    relabel_configs:
      - {source_labels: [__meta_kubernetes_pod_label_app], regex: sextant, action: keep}
      - {source_labels: [__meta_kubernetes_pod_container_port_name], regex: metrics, action: keep}
      - {source_labels: [__meta_kubernetes_pod_label_component], target_label: job, replacement: sextant-$1}
      - {source_labels: [__meta_kubernetes_pod_label_zone], target_label: zone}
      - {source_labels: [__meta_kubernetes_pod_name], target_label: instance}

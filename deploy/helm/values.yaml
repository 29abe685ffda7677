# The settings of a cluster (docs/guides/kubernetes.md). A namespace holds one cluster.
# Helm checks them against values.schema.json, and refuses unknown keys unless they begin with x-.

image: sextant:local
imagePullSecrets: []
clusterDomain: cluster.local
# The certificates get these names besides those of the Services.
tlsHosts: []

# Each value is a label topology.kubernetes.io/zone. Set all three, or none to let the first pods choose.
zones: {az1: "", az2: "", az3: ""}
# It must have WaitForFirstConsumer. The empty name means the default class.
storageClass: ""

# These pods run the storage nodes and the compute nodes, among which their agent divides the memory.
agent:
  disk: 100Gi
  resources:
    requests: {cpu: "2", memory: 8Gi, ephemeral-storage: 10Gi}
    limits: {memory: 8Gi}
  # Every flag of a server has a variable (docs/reference/servers.md).
  env: {SEXTANT_SQL_TEMP_SPACE: 8GiB}
  # They admit the pods to tainted hosts, such as [{key: database, operator: Exists}].
  tolerations: []

edge:
  disk: 1Gi
  resources:
    requests: {cpu: 250m, memory: 2Gi}
    limits: {memory: 2Gi}
  env: {SEXTANT_SQL_TEMP_SPACE: 8GiB}
  # This secret is mounted at /secret, as for SEXTANT_FRONTEND_TLS_CERT.
  secret: ""
  tolerations: []

admin:
  tolerations: []

archive:
  # This claim of yours is mounted at /archive. It needs ReadWriteMany.
  claim: ""
  # If this secret exists, it holds the variables AWS_* (docs/guides/backup.md).
  s3Secret: sextant-s3

# It needs the Prometheus Operator.
podMonitor:
  enabled: false
  labels: {}

# The lists hold NetworkPolicyPeers. An empty one admits nobody but the cluster's own pods.
networkPolicy:
  enabled: false
  clients: [{namespaceSelector: {}}]
  # These reach every port, as Prometheus, gRPC clients and other regions need.
  trusted: []

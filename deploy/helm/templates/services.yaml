# Agents join by this name, also before they are ready, and gRPC clients use sextant.sextant:7002/main.
apiVersion: v1
kind: Service
metadata:
  name: sextant
  labels: {app: sextant, component: agent}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: sextant, component: agent}
  ports:
    - {name: agent, port: 7000}
    - {name: metrics, port: 7001}
    - {name: names, port: 7002}
    - {name: grpc, port: 7200}
---
# Applications connect here, from any namespace: edge.sextant:3306, and https://edge.sextant:8080 with the console.
apiVersion: v1
kind: Service
metadata:
  name: edge
  labels: {app: sextant, component: edge}
spec:
  # The ports' names choose the pods.
  selector: {app: sextant}
  ports:
    - {name: mysql, port: 3306, targetPort: mysql}
    - {name: http, port: 8080, targetPort: http}
  trafficDistribution: PreferClose
  # An HTTP transaction lives at one edge, and that edge knows what the client has written.
  sessionAffinity: ClientIP
---
# A pod holds up to two of a group's six segments, and a commit needs four. So the zones share one budget.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: sextant
  labels: {app: sextant, component: agent}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: sextant, component: agent}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: edge
  labels: {app: sextant, component: edge}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app: sextant, component: edge}
{{- if .Values.podMonitor.enabled }}
---
# The jobs have the names that deploy/prometheus/alerts.yml and the dashboard expect.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: sextant
  labels: {{ merge (dict "app" "sextant") .Values.podMonitor.labels | toJson }}
spec:
  selector:
    matchLabels: {app: sextant}
  podMetricsEndpoints:
    {{- range $suffix, $kind := dict "" "agent" "-a" "storage" "-b" "storage" "-main" "compute" "-edge" "edge" }}
    - port: metrics{{ $suffix }}
      interval: 5s
      relabelings:
        - {targetLabel: job, replacement: sextant-{{ $kind }}}
        - {sourceLabels: [__meta_kubernetes_pod_name], targetLabel: machine}
        - {sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance, replacement: "${1}{{ $suffix }}"}
        {{- if has $kind (list "agent" "storage") }}
        - {sourceLabels: [__meta_kubernetes_pod_label_zone], targetLabel: zone}
        {{- end }}
    {{- end }}
{{- end }}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: sextant
  labels: {app: sextant}
spec:
  podSelector:
    matchLabels: {app: sextant}
  policyTypes: [Ingress]
  ingress:
    - from: [{podSelector: {matchLabels: {app: sextant}}}]
    {{- with .Values.networkPolicy.trusted }}
    - from: {{ toJson . }}
    {{- end }}
    {{- with .Values.networkPolicy.clients }}
    - from: {{ toJson . }}
      ports: [{port: 3306}, {port: 8080}]
    {{- end }}
{{- end }}

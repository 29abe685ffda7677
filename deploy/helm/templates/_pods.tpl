{{- /* These are the parts that all three kinds of pods share. */ -}}

{{- /* It takes root, and the values of the pod's kind as own. */ -}}
{{- define "sextant.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
{{- with .root.Values.imagePullSecrets }}
imagePullSecrets: {{ toJson . }}
{{- end }}
{{- with (.own).tolerations }}
tolerations: {{ toJson . }}
{{- end }}
securityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- end }}

{{- define "sextant.container" -}}
image: {{ .Values.image }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- define "sextant.claim" -}}
volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      accessModes: [ReadWriteOnce]
      {{- with .class }}
      storageClassName: {{ quote . }}
      {{- end }}
      resources:
        requests: {storage: {{ .size }}}
{{- end }}

{{- /* This is the container of `sextant start`. It takes root, zone, flags, and the values of its kind as own. */ -}}
{{- define "sextant.agent" -}}
{{ include "sextant.container" .root }}
command:
  - sextant
  - start
  - --join=sextant
  - --zone={{ .zone }}
  - --name=$(POD)
  - --host-id=$(HOST)
  - --advertise=$(POD_IP)
  - --token-file=/token/token
  {{- range list "edge" "sextant" }}
  - --tls-host={{ . }},{{ . }}.$(NAMESPACE),{{ . }}.$(NAMESPACE).svc,{{ . }}.$(NAMESPACE).svc.{{ $.root.Values.clusterDomain }}
  {{- end }}
  {{- range .root.Values.tlsHosts }}
  - --tls-host={{ . }}
  {{- end }}
  - --log-format=json
  - --forward-logs
  {{- range .flags }}
  - {{ . }}
  {{- end }}
env:
  - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
  - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
  - {name: HOST, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
  - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
  - {name: SEXTANT_DIR, value: /data/agent} # The top of the volume belongs to root.
  {{- range $name, $value := .own.env }}
  - {name: {{ $name }}, value: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }}}
  {{- end }}
# The agent restarts its servers itself. The kubelet's own gRPC probe knows no TLS.
livenessProbe:
  exec:
    command: [sextant, ping, "127.0.0.1:7000", --timeout-ms=8000,
              --tls-ca=/data/agent/tls/ca.pem, --tls-cert=/data/agent/tls/machine.pem]
  timeoutSeconds: 10
  failureThreshold: 6
resources:
  {{- toYaml .own.resources | nindent 2 }}
{{- end }}

{{- range $zone, $_ := .Values.zones }}
---
# Each pod runs an edge, and an agent that gives it a certificate and the nodes' addresses.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $zone }}-edge
  labels: {app: sextant, component: edge, zone: {{ $zone }}}
spec:
  serviceName: sextant
  podManagementPolicy: Parallel
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app: sextant, component: edge, zone: {{ $zone }}}
  template:
    metadata:
      labels: {app: sextant, component: edge, zone: {{ $zone }}}
    spec:
      {{- include "sextant.pod" (dict "root" $ "own" $.Values.edge) | nindent 6 }}
      affinity:
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: topology.kubernetes.io/zone
              labelSelector:
                matchLabels: {app: sextant, component: agent, zone: {{ $zone }}}
      containers:
        - name: agent
          {{- include "sextant.agent" (dict "root" $ "zone" $zone "own" $.Values.edge "flags" (list "--storage-nodes=0" "--no-compute")) | nindent 10 }}
          ports:
            - {name: agent, containerPort: 7000}
            - {name: metrics, containerPort: 7001}
            - {name: metrics-edge, containerPort: 7011}
            - {name: mysql, containerPort: 3306}
            - {name: http, containerPort: 8080}
          # An edge stays in the Service during a failover, because it holds the writes back.
          readinessProbe:
            httpGet: {path: /health/any, port: metrics-edge}
            periodSeconds: 3
            timeoutSeconds: 3
          # The edge serves until the Service has stopped sending it new connections.
          lifecycle:
            preStop:
              exec: {command: [sleep, "5"]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: temporary, mountPath: /var/tmp}
            - {name: token, mountPath: /token, readOnly: true}
            {{- if $.Values.edge.secret }}
            - {name: secret, mountPath: /secret, readOnly: true}
            {{- end }}
      volumes:
        - {name: temporary, emptyDir: {}}
        - {name: token, secret: {secretName: sextant-token, defaultMode: 0440}}
        {{- with $.Values.edge.secret }}
        - {name: secret, secret: {secretName: {{ quote . }}, defaultMode: 0440}}
        {{- end }}
  {{- include "sextant.claim" (dict "class" $.Values.storageClass "size" $.Values.edge.disk) | nindent 2 }}
{{- end }}

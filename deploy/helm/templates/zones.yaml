{{- $taken := dict }}
{{- range $zone, $value := .Values.zones }}
{{- /* A zone may be named 0, which a template takes for false. */}}
{{- $label := has $value (list nil false) | ternary "" (toString $value) }}
{{- if and $label (hasKey $taken $label) }}
{{- fail (printf "zones.%s and zones.%s are both %q: name three different zones" (get $taken $label) $zone $label) }}
{{- end }}
{{- $_ := set $taken $label $zone }}
---
# Each pod runs an agent, two storage nodes and its share of the compute nodes.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $zone }}
  labels: {app: sextant, component: agent, zone: {{ $zone }}}
spec:
  # Without `replicas`, a set begins with one pod, and applying it does not undo `kubectl scale`.
  serviceName: sextant
  podManagementPolicy: Parallel
  # Two zones that restarted together would stop commits.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app: sextant, component: agent, zone: {{ $zone }}}
  template:
    metadata:
      labels: {app: sextant, component: agent, zone: {{ $zone }}}
    spec:
      {{- include "sextant.pod" (dict "root" $ "own" $.Values.agent) | nindent 6 }}
      terminationGracePeriodSeconds: 60
      {{- with $label }}
      nodeSelector: {topology.kubernetes.io/zone: {{ quote . }}}
      {{- end }}
      # The first pod settles the zone of its set, and the volumes then keep it there.
      affinity:
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: topology.kubernetes.io/zone
              labelSelector:
                matchLabels: {app: sextant, component: agent, zone: {{ $zone }}}
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: topology.kubernetes.io/zone
              labelSelector:
                matchLabels: {app: sextant, component: agent}
                matchExpressions: [{key: zone, operator: NotIn, values: [{{ $zone }}]}]
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: sextant, component: agent}
      containers:
        - name: agent
          {{- include "sextant.agent" (dict "root" $ "zone" $zone "own" $.Values.agent "flags" (list "--no-edge")) | nindent 10 }}
          envFrom:
            - secretRef: {name: {{ $.Values.archive.s3Secret }}, optional: true}
          ports:
            - {name: agent, containerPort: 7000}
            - {name: metrics, containerPort: 7001}
            - {name: names, containerPort: 7002}
            - {name: metrics-a, containerPort: 7101}
            - {name: metrics-b, containerPort: 7103}
            - {name: grpc, containerPort: 7200}
            - {name: metrics-main, containerPort: 7201}
          # Only the disruption budget reads this. The successes outlast a report from before the pod's restart.
          readinessProbe:
            httpGet: {path: /health/storage, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 1
            successThreshold: 4
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: temporary, mountPath: /var/tmp}
            - {name: token, mountPath: /token, readOnly: true}
            {{- if $.Values.archive.claim }}
            - {name: archive, mountPath: /archive}
            {{- end }}
      volumes:
        # It takes large sorts and temporary tables, and with an archive in S3 a copy of the database.
        - {name: temporary, emptyDir: {}}
        - {name: token, secret: {secretName: sextant-token, defaultMode: 0440}}
        {{- with $.Values.archive.claim }}
        - {name: archive, persistentVolumeClaim: {claimName: {{ quote . }}}}
        {{- end }}
  {{- include "sextant.claim" (dict "class" $.Values.storageClass "size" $.Values.agent.disk) | nindent 2 }}
{{- end }}

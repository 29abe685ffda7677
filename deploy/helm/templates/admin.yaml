# The pod in which the operator runs commands, which must reach every pod at its own address. It does nothing itself.
# Its volume remembers the cluster, so `cluster init` refuses to create another one if the zones' volumes are empty.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: admin
  labels: {app: sextant, component: admin}
spec:
  serviceName: sextant
  updateStrategy: {type: RollingUpdate}
  selector:
    matchLabels: {app: sextant, component: admin}
  template:
    metadata:
      labels: {app: sextant, component: admin}
    spec:
      {{- include "sextant.pod" (dict "root" $ "own" $.Values.admin) | nindent 6 }}
      terminationGracePeriodSeconds: 1
      containers:
        - name: admin
          {{- include "sextant.container" . | nindent 10 }}
          command: [sleep, infinity]
          env:
            - {name: SEXTANT_DIR, value: /data/cluster}
          envFrom:
            - secretRef: {name: {{ .Values.archive.s3Secret }}, optional: true}
          resources:
            requests: {cpu: 10m, memory: 64Mi}
            limits: {memory: 1Gi}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: temporary, mountPath: /var/tmp}
            - {name: tls, mountPath: /tls, readOnly: true}
            {{- if .Values.archive.claim }}
            - {name: archive, mountPath: /archive}
            {{- end }}
      volumes:
        - {name: temporary, emptyDir: {}}
        - {name: tls, secret: {secretName: sextant-admin, defaultMode: 0440}}
        {{- with .Values.archive.claim }}
        - {name: archive, persistentVolumeClaim: {claimName: {{ quote . }}}}
        {{- end }}
  {{- include "sextant.claim" (dict "class" .Values.storageClass "size" "1Gi") | nindent 2 }}

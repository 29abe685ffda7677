# deploy/helm/render.sh writes this file.
---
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
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      terminationGracePeriodSeconds: 1
      containers:
        - name: admin
          image: sextant:local
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          command: [sleep, infinity]
          env:
            - {name: SEXTANT_DIR, value: /data/cluster}
          envFrom:
            - secretRef: {name: sextant-s3, optional: true}
          resources:
            requests: {cpu: 10m, memory: 64Mi}
            limits: {memory: 1Gi}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: temporary, mountPath: /var/tmp}
            - {name: tls, mountPath: /tls, readOnly: true}
      volumes:
        - {name: temporary, emptyDir: {}}
        - {name: tls, secret: {secretName: sextant-admin, defaultMode: 0440}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 1Gi}

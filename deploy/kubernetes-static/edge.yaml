# Edges: one address for MySQL's and the HTTP protocols, which survives failovers. They own nothing durable. With one
# in each zone, the Service goes on with the other two when a zone is lost.

# Where applications connect, from any namespace: edge.sextant:3306 and https://edge.sextant:8080.
apiVersion: v1
kind: Service
metadata:
  name: edge
  labels: {app: sextant, component: edge}
spec:
  selector: {app: sextant, component: edge}
  # An HTTP transaction lives at one edge, and that edge knows what the client has written.
  sessionAffinity: ClientIP
  ports:
    - {name: mysql, port: 3306}
    - {name: http, port: 8080}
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
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: edge
  labels: {app: sextant, component: edge}
spec:
  replicas: 3
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  selector:
    matchLabels: {app: sextant, component: edge}
  template:
    metadata:
      labels: {app: sextant, component: edge}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: sextant, component: edge}
          matchLabelKeys: [pod-template-hash] # the pods that an update replaces do not count
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: edge-node
          image: sextant:local
          command:
            - sextant-edge-node
            - --listen=127.0.0.1:7300
            - --metrics-listen=0.0.0.0:7301
            - --mysql-listen=0.0.0.0:3306
            - --http-listen=0.0.0.0:8080
            - --log-format=json
            # Each pod by its own name: through the Service `sextant`, any of them could answer.
            - --region=local=writer-0.compute.$(NAMESPACE):7200,reader-0.compute.$(NAMESPACE):7200,reader-1.compute.$(NAMESPACE):7200
            - --sql-memory=512MiB
          env:
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: SEXTANT_NODE_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: SEXTANT_TLS_CA, value: /tls/ca.pem}
            - {name: SEXTANT_TLS_CERT, value: /tls/edge.pem}
          ports:
            - {name: mysql, containerPort: 3306}
            - {name: http, containerPort: 8080}
            - {name: metrics, containerPort: 7301}
          # Not /health/writer: during a failover all edges would leave the Service, instead of holding the writes back.
          readinessProbe:
            httpGet: {path: /health/reader, port: http, scheme: HTTPS}
            periodSeconds: 3
            timeoutSeconds: 3
          livenessProbe:
            httpGet: {path: /metrics, port: metrics}
            timeoutSeconds: 10
            failureThreshold: 6
          # It serves until the Service has stopped sending it new connections.
          lifecycle:
            preStop:
              exec: {command: [sleep, "5"]}
          resources:
            requests: {cpu: 500m, memory: 1Gi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: tls, mountPath: /tls, readOnly: true}
      volumes:
        - name: tls
          secret: {secretName: sextant-tls, defaultMode: 0440}

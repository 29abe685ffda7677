# Storage nodes: a StatefulSet for each availability zone, two pods each. The three differ in their zone alone.
#
# Which zone a StatefulSet takes is settled by its first pod: the other goes to the same one, and those of the others
# elsewhere. The volumes then keep it there, so their StorageClass must wait for the pod (WaitForFirstConsumer).
#
# Pods change when they are deleted (OnDelete): each StatefulSet for itself would restart one at once, and three of six
# cannot commit. docs/reference/static-lists.md has the commands.

# A name for each pod, az1-0.storage, also before it is ready: its peers may be what it waits for.
apiVersion: v1
kind: Service
metadata:
  name: storage
  labels: {app: sextant, component: storage}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: sextant, component: storage}
  ports:
    - {name: grpc, port: 7100}
    - {name: metrics, port: 7101}
---
# A commit needs four of six. One may be away on purpose, none once a zone is lost.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: storage
  labels: {app: sextant, component: storage}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app: sextant, component: storage}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: az1
  labels: {app: sextant, component: storage, zone: az1}
spec:
  serviceName: storage
  replicas: 2
  podManagementPolicy: Parallel
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app: sextant, component: storage, zone: az1}
  template:
    metadata:
      labels: {app: sextant, component: storage, zone: az1}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      affinity:
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: topology.kubernetes.io/zone
              labelSelector:
                matchLabels: {app: sextant, component: storage, zone: az1}
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: topology.kubernetes.io/zone
              labelSelector:
                matchLabels: {app: sextant, component: storage}
                matchExpressions: [{key: zone, operator: NotIn, values: [az1]}]
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: sextant, component: storage}
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: storage-node
          image: sextant:local
          command:
            - sextant-storage-node
            - --listen=0.0.0.0:7100
            - --metrics-listen=0.0.0.0:7101
            - --data-dir=/data
            - --log-format=json
            # All six in each: a node passes over its own name.
            - --peer=az1-0=az1-0.storage:7100
            - --peer=az1-1=az1-1.storage:7100
            - --peer=az2-0=az2-0.storage:7100
            - --peer=az2-1=az2-1.storage:7100
            - --peer=az3-0=az3-0.storage:7100
            - --peer=az3-1=az3-1.storage:7100
          env:
            - {name: SEXTANT_NODE_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: SEXTANT_ZONE, value: az1}
            - {name: SEXTANT_TLS_CA, value: /tls/ca.pem}
            - {name: SEXTANT_TLS_CERT, value: /tls/$(SEXTANT_NODE_NAME).storage.pem}
          ports:
            - {name: grpc, containerPort: 7100}
            - {name: metrics, containerPort: 7101}
          # A start that finds damage reads all that is stored, and one without room on the disk waits for it.
          startupProbe:
            httpGet: {path: /metrics, port: metrics}
            periodSeconds: 5
            failureThreshold: 720
          # The kubelet's own gRPC probe knows no TLS.
          readinessProbe:
            exec: {command: [sextant, ping, "127.0.0.1:7100"]}
            timeoutSeconds: 10
          livenessProbe:
            httpGet: {path: /metrics, port: metrics}
            timeoutSeconds: 10
            failureThreshold: 6
          resources:
            requests: {cpu: "1", memory: 2Gi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tls, mountPath: /tls, readOnly: true}
      volumes:
        - name: tls
          secret: {secretName: sextant-tls, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 50Gi}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: az2
  labels: {app: sextant, component: storage, zone: az2}
spec:
  serviceName: storage
  replicas: 2
  podManagementPolicy: Parallel
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app: sextant, component: storage, zone: az2}
  template:
    metadata:
      labels: {app: sextant, component: storage, zone: az2}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      affinity:
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: topology.kubernetes.io/zone
              labelSelector:
                matchLabels: {app: sextant, component: storage, zone: az2}
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: topology.kubernetes.io/zone
              labelSelector:
                matchLabels: {app: sextant, component: storage}
                matchExpressions: [{key: zone, operator: NotIn, values: [az2]}]
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: sextant, component: storage}
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: storage-node
          image: sextant:local
          command:
            - sextant-storage-node
            - --listen=0.0.0.0:7100
            - --metrics-listen=0.0.0.0:7101
            - --data-dir=/data
            - --log-format=json
            # All six in each: a node passes over its own name.
            - --peer=az1-0=az1-0.storage:7100
            - --peer=az1-1=az1-1.storage:7100
            - --peer=az2-0=az2-0.storage:7100
            - --peer=az2-1=az2-1.storage:7100
            - --peer=az3-0=az3-0.storage:7100
            - --peer=az3-1=az3-1.storage:7100
          env:
            - {name: SEXTANT_NODE_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: SEXTANT_ZONE, value: az2}
            - {name: SEXTANT_TLS_CA, value: /tls/ca.pem}
            - {name: SEXTANT_TLS_CERT, value: /tls/$(SEXTANT_NODE_NAME).storage.pem}
          ports:
            - {name: grpc, containerPort: 7100}
            - {name: metrics, containerPort: 7101}
          # A start that finds damage reads all that is stored, and one without room on the disk waits for it.
          startupProbe:
            httpGet: {path: /metrics, port: metrics}
            periodSeconds: 5
            failureThreshold: 720
          # The kubelet's own gRPC probe knows no TLS.
          readinessProbe:
            exec: {command: [sextant, ping, "127.0.0.1:7100"]}
            timeoutSeconds: 10
          livenessProbe:
            httpGet: {path: /metrics, port: metrics}
            timeoutSeconds: 10
            failureThreshold: 6
          resources:
            requests: {cpu: "1", memory: 2Gi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tls, mountPath: /tls, readOnly: true}
      volumes:
        - name: tls
          secret: {secretName: sextant-tls, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 50Gi}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: az3
  labels: {app: sextant, component: storage, zone: az3}
spec:
  serviceName: storage
  replicas: 2
  podManagementPolicy: Parallel
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app: sextant, component: storage, zone: az3}
  template:
    metadata:
      labels: {app: sextant, component: storage, zone: az3}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      affinity:
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: topology.kubernetes.io/zone
              labelSelector:
                matchLabels: {app: sextant, component: storage, zone: az3}
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: topology.kubernetes.io/zone
              labelSelector:
                matchLabels: {app: sextant, component: storage}
                matchExpressions: [{key: zone, operator: NotIn, values: [az3]}]
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: sextant, component: storage}
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: storage-node
          image: sextant:local
          command:
            - sextant-storage-node
            - --listen=0.0.0.0:7100
            - --metrics-listen=0.0.0.0:7101
            - --data-dir=/data
            - --log-format=json
            # All six in each: a node passes over its own name.
            - --peer=az1-0=az1-0.storage:7100
            - --peer=az1-1=az1-1.storage:7100
            - --peer=az2-0=az2-0.storage:7100
            - --peer=az2-1=az2-1.storage:7100
            - --peer=az3-0=az3-0.storage:7100
            - --peer=az3-1=az3-1.storage:7100
          env:
            - {name: SEXTANT_NODE_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: SEXTANT_ZONE, value: az3}
            - {name: SEXTANT_TLS_CA, value: /tls/ca.pem}
            - {name: SEXTANT_TLS_CERT, value: /tls/$(SEXTANT_NODE_NAME).storage.pem}
          ports:
            - {name: grpc, containerPort: 7100}
            - {name: metrics, containerPort: 7101}
          # A start that finds damage reads all that is stored, and one without room on the disk waits for it.
          startupProbe:
            httpGet: {path: /metrics, port: metrics}
            periodSeconds: 5
            failureThreshold: 720
          # The kubelet's own gRPC probe knows no TLS.
          readinessProbe:
            exec: {command: [sextant, ping, "127.0.0.1:7100"]}
            timeoutSeconds: 10
          livenessProbe:
            httpGet: {path: /metrics, port: metrics}
            timeoutSeconds: 10
            failureThreshold: 6
          resources:
            requests: {cpu: "1", memory: 2Gi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tls, mountPath: /tls, readOnly: true}
      volumes:
        - name: tls
          secret: {secretName: sextant-tls, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 50Gi}

# Compute nodes: the writer and two readers, one of which takes its place when it is gone. Whoever leads at the moment,
# the pods keep their names; `sextant cluster status` tells their roles. They own nothing durable.

# Where clients begin, from any namespace: sextant.sextant:7200. They learn of all nodes there.
apiVersion: v1
kind: Service
metadata:
  name: sextant
  labels: {app: sextant, component: compute}
spec:
  selector: {app: sextant, component: compute}
  ports:
    - {name: grpc, port: 7200}
---
# A name for each pod, writer-0.compute, also before it is ready.
apiVersion: v1
kind: Service
metadata:
  name: compute
  labels: {app: sextant, component: compute}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: sextant, component: compute}
  ports:
    - {name: grpc, port: 7200}
    - {name: metrics, port: 7201}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: compute
  labels: {app: sextant, component: compute}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app: sextant, component: compute}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: writer
  labels: {app: sextant, component: compute, begins-as: writer}
spec:
  serviceName: compute
  replicas: 1
  podManagementPolicy: Parallel
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app: sextant, component: compute, begins-as: writer}
  template:
    metadata:
      labels: {app: sextant, component: compute, begins-as: writer}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: sextant, component: compute}
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: sextant, component: compute}
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: compute-node
          image: sextant:local
          command:
            - sextant-compute-node
            - --listen=0.0.0.0:7200
            - --metrics-listen=0.0.0.0:7201
            - --log-format=json
            - --storage-node=az1-0@az1=az1-0.storage:7100
            - --storage-node=az1-1@az1=az1-1.storage:7100
            - --storage-node=az2-0@az2=az2-0.storage:7100
            - --storage-node=az2-1@az2=az2-1.storage:7100
            - --storage-node=az3-0@az3=az3-0.storage:7100
            - --storage-node=az3-1@az3=az3-1.storage:7100
            # With the namespace, because clients in others connect to them too.
            - --compute-node=writer-0=writer-0.compute.$(NAMESPACE):7200
            - --compute-node=reader-0=reader-0.compute.$(NAMESPACE):7200
            - --compute-node=reader-1=reader-1.compute.$(NAMESPACE):7200
            - --create-volume
            - --sql-memory=1GiB
            - --sql-temp-space=8GiB
          env:
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: SEXTANT_NODE_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: SEXTANT_ROLE, value: writer}
            - {name: SEXTANT_TLS_CA, value: /tls/ca.pem}
            - {name: SEXTANT_TLS_CERT, value: /tls/$(SEXTANT_NODE_NAME).compute.$(NAMESPACE).pem}
            # For `sextant` in this container.
            - {name: SEXTANT_ENDPOINTS, value: "127.0.0.1:7200"}
          envFrom:
            - secretRef: {name: sextant-s3, optional: true} # AWS_*, for an archive there (docs/guides/backup.md)
          ports:
            - {name: grpc, containerPort: 7200}
            - {name: metrics, containerPort: 7201}
          # The kubelet's own gRPC probe knows no TLS.
          readinessProbe:
            exec: {command: [sextant, ping, "127.0.0.1:7200"]}
            timeoutSeconds: 10
          # Not readiness: a node that waits for its storage nodes is well.
          livenessProbe:
            httpGet: {path: /metrics, port: metrics}
            timeoutSeconds: 10
            failureThreshold: 6
          resources:
            requests: {cpu: "1", memory: 3Gi, ephemeral-storage: 10Gi}
            limits: {memory: 3Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: temporary, mountPath: /var/tmp}
            - {name: tls, mountPath: /tls, readOnly: true}
      volumes:
        # Large sorts and temporary tables, and with an archive in S3 a copy of the database.
        - name: temporary
          emptyDir: {}
        - name: tls
          secret: {secretName: sextant-tls, defaultMode: 0440}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: reader
  labels: {app: sextant, component: compute, begins-as: reader}
spec:
  serviceName: compute
  replicas: 2
  podManagementPolicy: Parallel
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app: sextant, component: compute, begins-as: reader}
  template:
    metadata:
      labels: {app: sextant, component: compute, begins-as: reader}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: sextant, component: compute}
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: sextant, component: compute}
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: compute-node
          image: sextant:local
          command:
            - sextant-compute-node
            - --listen=0.0.0.0:7200
            - --metrics-listen=0.0.0.0:7201
            - --log-format=json
            - --storage-node=az1-0@az1=az1-0.storage:7100
            - --storage-node=az1-1@az1=az1-1.storage:7100
            - --storage-node=az2-0@az2=az2-0.storage:7100
            - --storage-node=az2-1@az2=az2-1.storage:7100
            - --storage-node=az3-0@az3=az3-0.storage:7100
            - --storage-node=az3-1@az3=az3-1.storage:7100
            # With the namespace, because clients in others connect to them too.
            - --compute-node=writer-0=writer-0.compute.$(NAMESPACE):7200
            - --compute-node=reader-0=reader-0.compute.$(NAMESPACE):7200
            - --compute-node=reader-1=reader-1.compute.$(NAMESPACE):7200
            - --create-volume
            - --sql-memory=1GiB
            - --sql-temp-space=8GiB
          env:
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: SEXTANT_NODE_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: SEXTANT_ROLE, value: reader}
            - {name: SEXTANT_TLS_CA, value: /tls/ca.pem}
            - {name: SEXTANT_TLS_CERT, value: /tls/$(SEXTANT_NODE_NAME).compute.$(NAMESPACE).pem}
            # For `sextant` in this container.
            - {name: SEXTANT_ENDPOINTS, value: "127.0.0.1:7200"}
          envFrom:
            - secretRef: {name: sextant-s3, optional: true} # AWS_*, for an archive there (docs/guides/backup.md)
          ports:
            - {name: grpc, containerPort: 7200}
            - {name: metrics, containerPort: 7201}
          # The kubelet's own gRPC probe knows no TLS.
          readinessProbe:
            exec: {command: [sextant, ping, "127.0.0.1:7200"]}
            timeoutSeconds: 10
          # Not readiness: a node that waits for its storage nodes is well.
          livenessProbe:
            httpGet: {path: /metrics, port: metrics}
            timeoutSeconds: 10
            failureThreshold: 6
          resources:
            requests: {cpu: "1", memory: 3Gi, ephemeral-storage: 10Gi}
            limits: {memory: 3Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: temporary, mountPath: /var/tmp}
            - {name: tls, mountPath: /tls, readOnly: true}
      volumes:
        # Large sorts and temporary tables, and with an archive in S3 a copy of the database.
        - name: temporary
          emptyDir: {}
        - name: tls
          secret: {secretName: sextant-tls, defaultMode: 0440}

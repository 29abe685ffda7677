# A StatefulSet for each availability zone. The three differ only in their names. Each pod runs an agent, with two
# storage nodes, an edge and its share of the compute nodes.
#
# The first pod of a StatefulSet settles its zone: the others go to the same one, and those of other sets elsewhere.
# The volumes then keep it there, so their StorageClass must wait for the pod (WaitForFirstConsumer).
#
# `replicas` is left out, so a set begins with one pod and `kubectl apply` does not undo `kubectl scale`.
# Pods change only when they are deleted (OnDelete), because two zones that restart together stop commits.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: az1
  labels: {app: sextant, component: agent, zone: az1}
spec:
  serviceName: sextant
  podManagementPolicy: Parallel
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app: sextant, component: agent, zone: az1}
  template:
    metadata:
      labels: {app: sextant, component: agent, zone: az1}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      affinity:
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: topology.kubernetes.io/zone
              labelSelector:
                matchLabels: {app: sextant, component: agent, zone: az1}
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: topology.kubernetes.io/zone
              labelSelector:
                matchLabels: {app: sextant, component: agent}
                matchExpressions: [{key: zone, operator: NotIn, values: [az1]}]
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: sextant, component: agent}
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: agent
          image: sextant:local
          command:
            - sextant
            - start
            - --join=sextant
            - --zone=az1
            - --name=$(POD)
            - --host-id=$(HOST)
            - --advertise=$(POD_IP)
            - --token-file=/token/token
            - --tls-host=edge,edge.$(NAMESPACE),sextant,sextant.$(NAMESPACE)
            - --log-format=json
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: HOST, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: SEXTANT_DIR, value: /data/agent} # the top of the volume belongs to root
            # The servers inherit these.
            - {name: SEXTANT_SQL_MEMORY, value: 1GiB}
            - {name: SEXTANT_SQL_TEMP_SPACE, value: 8GiB}
          envFrom:
            - secretRef: {name: sextant-s3, optional: true} # AWS_*, for an archive there (docs/guides/backup.md)
          ports:
            - {name: agent, containerPort: 7000}
            - {name: metrics, containerPort: 7001}
            - {name: names, containerPort: 7002}
            - {name: grpc, containerPort: 7200}
            - {name: mysql, containerPort: 3306}
            - {name: http, containerPort: 8080}
          # Not /health/writer: during a failover all edges would leave the Service, instead of holding the writes back.
          readinessProbe:
            httpGet: {path: /health/reader, port: http, scheme: HTTPS}
            periodSeconds: 3
            timeoutSeconds: 3
          # The agent restarts its servers itself. The kubelet's own gRPC probe knows no TLS.
          livenessProbe:
            exec:
              command: [sextant, ping, "127.0.0.1:7000", --timeout-ms=8000,
                        --tls-ca=/data/agent/tls/ca.pem, --tls-cert=/data/agent/tls/machine.pem]
            timeoutSeconds: 10
            failureThreshold: 6
          # The edge serves until the Service has stopped sending it new connections.
          lifecycle:
            preStop:
              exec: {command: [sleep, "5"]}
          resources:
            requests: {cpu: "2", memory: 8Gi, ephemeral-storage: 10Gi}
            limits: {memory: 8Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: temporary, mountPath: /var/tmp}
            - {name: token, mountPath: /token, readOnly: true}
      volumes:
        # Large sorts and temporary tables, and with an archive in S3 a copy of the database.
        - name: temporary
          emptyDir: {}
        - name: token
          secret: {secretName: sextant-token, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 100Gi}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: az2
  labels: {app: sextant, component: agent, zone: az2}
spec:
  serviceName: sextant
  podManagementPolicy: Parallel
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app: sextant, component: agent, zone: az2}
  template:
    metadata:
      labels: {app: sextant, component: agent, zone: az2}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      affinity:
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: topology.kubernetes.io/zone
              labelSelector:
                matchLabels: {app: sextant, component: agent, zone: az2}
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: topology.kubernetes.io/zone
              labelSelector:
                matchLabels: {app: sextant, component: agent}
                matchExpressions: [{key: zone, operator: NotIn, values: [az2]}]
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: sextant, component: agent}
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: agent
          image: sextant:local
          command:
            - sextant
            - start
            - --join=sextant
            - --zone=az2
            - --name=$(POD)
            - --host-id=$(HOST)
            - --advertise=$(POD_IP)
            - --token-file=/token/token
            - --tls-host=edge,edge.$(NAMESPACE),sextant,sextant.$(NAMESPACE)
            - --log-format=json
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: HOST, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: SEXTANT_DIR, value: /data/agent} # the top of the volume belongs to root
            # The servers inherit these.
            - {name: SEXTANT_SQL_MEMORY, value: 1GiB}
            - {name: SEXTANT_SQL_TEMP_SPACE, value: 8GiB}
          envFrom:
            - secretRef: {name: sextant-s3, optional: true} # AWS_*, for an archive there (docs/guides/backup.md)
          ports:
            - {name: agent, containerPort: 7000}
            - {name: metrics, containerPort: 7001}
            - {name: names, containerPort: 7002}
            - {name: grpc, containerPort: 7200}
            - {name: mysql, containerPort: 3306}
            - {name: http, containerPort: 8080}
          # Not /health/writer: during a failover all edges would leave the Service, instead of holding the writes back.
          readinessProbe:
            httpGet: {path: /health/reader, port: http, scheme: HTTPS}
            periodSeconds: 3
            timeoutSeconds: 3
          # The agent restarts its servers itself. The kubelet's own gRPC probe knows no TLS.
          livenessProbe:
            exec:
              command: [sextant, ping, "127.0.0.1:7000", --timeout-ms=8000,
                        --tls-ca=/data/agent/tls/ca.pem, --tls-cert=/data/agent/tls/machine.pem]
            timeoutSeconds: 10
            failureThreshold: 6
          # The edge serves until the Service has stopped sending it new connections.
          lifecycle:
            preStop:
              exec: {command: [sleep, "5"]}
          resources:
            requests: {cpu: "2", memory: 8Gi, ephemeral-storage: 10Gi}
            limits: {memory: 8Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: temporary, mountPath: /var/tmp}
            - {name: token, mountPath: /token, readOnly: true}
      volumes:
        # Large sorts and temporary tables, and with an archive in S3 a copy of the database.
        - name: temporary
          emptyDir: {}
        - name: token
          secret: {secretName: sextant-token, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 100Gi}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: az3
  labels: {app: sextant, component: agent, zone: az3}
spec:
  serviceName: sextant
  podManagementPolicy: Parallel
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app: sextant, component: agent, zone: az3}
  template:
    metadata:
      labels: {app: sextant, component: agent, zone: az3}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      affinity:
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: topology.kubernetes.io/zone
              labelSelector:
                matchLabels: {app: sextant, component: agent, zone: az3}
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: topology.kubernetes.io/zone
              labelSelector:
                matchLabels: {app: sextant, component: agent}
                matchExpressions: [{key: zone, operator: NotIn, values: [az3]}]
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: sextant, component: agent}
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: agent
          image: sextant:local
          command:
            - sextant
            - start
            - --join=sextant
            - --zone=az3
            - --name=$(POD)
            - --host-id=$(HOST)
            - --advertise=$(POD_IP)
            - --token-file=/token/token
            - --tls-host=edge,edge.$(NAMESPACE),sextant,sextant.$(NAMESPACE)
            - --log-format=json
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: HOST, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: SEXTANT_DIR, value: /data/agent} # the top of the volume belongs to root
            # The servers inherit these.
            - {name: SEXTANT_SQL_MEMORY, value: 1GiB}
            - {name: SEXTANT_SQL_TEMP_SPACE, value: 8GiB}
          envFrom:
            - secretRef: {name: sextant-s3, optional: true} # AWS_*, for an archive there (docs/guides/backup.md)
          ports:
            - {name: agent, containerPort: 7000}
            - {name: metrics, containerPort: 7001}
            - {name: names, containerPort: 7002}
            - {name: grpc, containerPort: 7200}
            - {name: mysql, containerPort: 3306}
            - {name: http, containerPort: 8080}
          # Not /health/writer: during a failover all edges would leave the Service, instead of holding the writes back.
          readinessProbe:
            httpGet: {path: /health/reader, port: http, scheme: HTTPS}
            periodSeconds: 3
            timeoutSeconds: 3
          # The agent restarts its servers itself. The kubelet's own gRPC probe knows no TLS.
          livenessProbe:
            exec:
              command: [sextant, ping, "127.0.0.1:7000", --timeout-ms=8000,
                        --tls-ca=/data/agent/tls/ca.pem, --tls-cert=/data/agent/tls/machine.pem]
            timeoutSeconds: 10
            failureThreshold: 6
          # The edge serves until the Service has stopped sending it new connections.
          lifecycle:
            preStop:
              exec: {command: [sleep, "5"]}
          resources:
            requests: {cpu: "2", memory: 8Gi, ephemeral-storage: 10Gi}
            limits: {memory: 8Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: temporary, mountPath: /var/tmp}
            - {name: token, mountPath: /token, readOnly: true}
      volumes:
        # Large sorts and temporary tables, and with an archive in S3 a copy of the database.
        - name: temporary
          emptyDir: {}
        - name: token
          secret: {secretName: sextant-token, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 100Gi}

# deploy/helm/render.sh writes this file.
---
# Each pod runs an agent, two storage nodes and its share of the compute nodes.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: az1
  labels: {app: sextant, component: agent, zone: az1}
spec:
  # Without `replicas`, a set begins with one pod, and applying it does not undo `kubectl scale`.
  serviceName: sextant
  podManagementPolicy: Parallel
  # Two zones that restarted together would stop commits.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app: sextant, component: agent, zone: az1}
  template:
    metadata:
      labels: {app: sextant, component: agent, zone: az1}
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
      terminationGracePeriodSeconds: 60
      # The first pod settles the zone of its set, and the volumes then keep it there.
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
      containers:
        - name: agent
          image: sextant:local
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          command:
            - sextant
            - start
            - --join=sextant
            - --zone=az1
            - --name=$(POD)
            - --host-id=$(HOST)
            - --advertise=$(POD_IP)
            - --token-file=/token/token
            - --tls-host=edge,edge.$(NAMESPACE),edge.$(NAMESPACE).svc,edge.$(NAMESPACE).svc.cluster.local
            - --tls-host=sextant,sextant.$(NAMESPACE),sextant.$(NAMESPACE).svc,sextant.$(NAMESPACE).svc.cluster.local
            - --log-format=json
            - --forward-logs
            - --no-edge
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: HOST, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: SEXTANT_DIR, value: /data/agent} # The top of the volume belongs to root.
            - {name: SEXTANT_SQL_TEMP_SPACE, value: "8GiB"}
          # The agent restarts its servers itself. The kubelet's own gRPC probe knows no TLS.
          livenessProbe:
            exec:
              command: [sextant, ping, "127.0.0.1:7000", --timeout-ms=8000,
                        --tls-ca=/data/agent/tls/ca.pem, --tls-cert=/data/agent/tls/machine.pem]
            timeoutSeconds: 10
            failureThreshold: 6
          resources:
            limits:
              memory: 8Gi
            requests:
              cpu: "2"
              ephemeral-storage: 10Gi
              memory: 8Gi
          envFrom:
            - secretRef: {name: sextant-s3, optional: true}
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
      volumes:
        # It takes large sorts and temporary tables, and with an archive in S3 a copy of the database.
        - {name: temporary, emptyDir: {}}
        - {name: token, secret: {secretName: sextant-token, defaultMode: 0440}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 100Gi}
---
# Each pod runs an agent, two storage nodes and its share of the compute nodes.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: az2
  labels: {app: sextant, component: agent, zone: az2}
spec:
  # Without `replicas`, a set begins with one pod, and applying it does not undo `kubectl scale`.
  serviceName: sextant
  podManagementPolicy: Parallel
  # Two zones that restarted together would stop commits.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app: sextant, component: agent, zone: az2}
  template:
    metadata:
      labels: {app: sextant, component: agent, zone: az2}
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
      terminationGracePeriodSeconds: 60
      # The first pod settles the zone of its set, and the volumes then keep it there.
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
      containers:
        - name: agent
          image: sextant:local
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          command:
            - sextant
            - start
            - --join=sextant
            - --zone=az2
            - --name=$(POD)
            - --host-id=$(HOST)
            - --advertise=$(POD_IP)
            - --token-file=/token/token
            - --tls-host=edge,edge.$(NAMESPACE),edge.$(NAMESPACE).svc,edge.$(NAMESPACE).svc.cluster.local
            - --tls-host=sextant,sextant.$(NAMESPACE),sextant.$(NAMESPACE).svc,sextant.$(NAMESPACE).svc.cluster.local
            - --log-format=json
            - --forward-logs
            - --no-edge
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: HOST, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: SEXTANT_DIR, value: /data/agent} # The top of the volume belongs to root.
            - {name: SEXTANT_SQL_TEMP_SPACE, value: "8GiB"}
          # The agent restarts its servers itself. The kubelet's own gRPC probe knows no TLS.
          livenessProbe:
            exec:
              command: [sextant, ping, "127.0.0.1:7000", --timeout-ms=8000,
                        --tls-ca=/data/agent/tls/ca.pem, --tls-cert=/data/agent/tls/machine.pem]
            timeoutSeconds: 10
            failureThreshold: 6
          resources:
            limits:
              memory: 8Gi
            requests:
              cpu: "2"
              ephemeral-storage: 10Gi
              memory: 8Gi
          envFrom:
            - secretRef: {name: sextant-s3, optional: true}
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
      volumes:
        # It takes large sorts and temporary tables, and with an archive in S3 a copy of the database.
        - {name: temporary, emptyDir: {}}
        - {name: token, secret: {secretName: sextant-token, defaultMode: 0440}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 100Gi}
---
# Each pod runs an agent, two storage nodes and its share of the compute nodes.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: az3
  labels: {app: sextant, component: agent, zone: az3}
spec:
  # Without `replicas`, a set begins with one pod, and applying it does not undo `kubectl scale`.
  serviceName: sextant
  podManagementPolicy: Parallel
  # Two zones that restarted together would stop commits.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app: sextant, component: agent, zone: az3}
  template:
    metadata:
      labels: {app: sextant, component: agent, zone: az3}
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
      terminationGracePeriodSeconds: 60
      # The first pod settles the zone of its set, and the volumes then keep it there.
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
      containers:
        - name: agent
          image: sextant:local
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          command:
            - sextant
            - start
            - --join=sextant
            - --zone=az3
            - --name=$(POD)
            - --host-id=$(HOST)
            - --advertise=$(POD_IP)
            - --token-file=/token/token
            - --tls-host=edge,edge.$(NAMESPACE),edge.$(NAMESPACE).svc,edge.$(NAMESPACE).svc.cluster.local
            - --tls-host=sextant,sextant.$(NAMESPACE),sextant.$(NAMESPACE).svc,sextant.$(NAMESPACE).svc.cluster.local
            - --log-format=json
            - --forward-logs
            - --no-edge
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: HOST, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: SEXTANT_DIR, value: /data/agent} # The top of the volume belongs to root.
            - {name: SEXTANT_SQL_TEMP_SPACE, value: "8GiB"}
          # The agent restarts its servers itself. The kubelet's own gRPC probe knows no TLS.
          livenessProbe:
            exec:
              command: [sextant, ping, "127.0.0.1:7000", --timeout-ms=8000,
                        --tls-ca=/data/agent/tls/ca.pem, --tls-cert=/data/agent/tls/machine.pem]
            timeoutSeconds: 10
            failureThreshold: 6
          resources:
            limits:
              memory: 8Gi
            requests:
              cpu: "2"
              ephemeral-storage: 10Gi
              memory: 8Gi
          envFrom:
            - secretRef: {name: sextant-s3, optional: true}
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
      volumes:
        # It takes large sorts and temporary tables, and with an archive in S3 a copy of the database.
        - {name: temporary, emptyDir: {}}
        - {name: token, secret: {secretName: sextant-token, defaultMode: 0440}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 100Gi}

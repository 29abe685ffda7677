# deploy/helm/render.sh writes this file.
---
# Each pod runs an edge, and an agent that gives it a certificate and the nodes' addresses.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: az1-edge
  labels: {app: sextant, component: edge, zone: az1}
spec:
  serviceName: sextant
  podManagementPolicy: Parallel
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app: sextant, component: edge, zone: az1}
  template:
    metadata:
      labels: {app: sextant, component: edge, zone: az1}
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
      affinity:
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: topology.kubernetes.io/zone
              labelSelector:
                matchLabels: {app: sextant, component: agent, zone: az1}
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
            - --storage-nodes=0
            - --no-compute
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
              memory: 2Gi
            requests:
              cpu: 250m
              memory: 2Gi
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
      volumes:
        - {name: temporary, emptyDir: {}}
        - {name: token, secret: {secretName: sextant-token, defaultMode: 0440}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 1Gi}
---
# Each pod runs an edge, and an agent that gives it a certificate and the nodes' addresses.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: az2-edge
  labels: {app: sextant, component: edge, zone: az2}
spec:
  serviceName: sextant
  podManagementPolicy: Parallel
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app: sextant, component: edge, zone: az2}
  template:
    metadata:
      labels: {app: sextant, component: edge, zone: az2}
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
      affinity:
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: topology.kubernetes.io/zone
              labelSelector:
                matchLabels: {app: sextant, component: agent, zone: az2}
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
            - --storage-nodes=0
            - --no-compute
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
              memory: 2Gi
            requests:
              cpu: 250m
              memory: 2Gi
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
      volumes:
        - {name: temporary, emptyDir: {}}
        - {name: token, secret: {secretName: sextant-token, defaultMode: 0440}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 1Gi}
---
# Each pod runs an edge, and an agent that gives it a certificate and the nodes' addresses.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: az3-edge
  labels: {app: sextant, component: edge, zone: az3}
spec:
  serviceName: sextant
  podManagementPolicy: Parallel
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app: sextant, component: edge, zone: az3}
  template:
    metadata:
      labels: {app: sextant, component: edge, zone: az3}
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
      affinity:
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: topology.kubernetes.io/zone
              labelSelector:
                matchLabels: {app: sextant, component: agent, zone: az3}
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
            - --storage-nodes=0
            - --no-compute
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
              memory: 2Gi
            requests:
              cpu: 250m
              memory: 2Gi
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
      volumes:
        - {name: temporary, emptyDir: {}}
        - {name: token, secret: {secretName: sextant-token, defaultMode: 0440}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 1Gi}

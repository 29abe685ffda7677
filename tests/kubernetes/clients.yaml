# Each host runs a client that inserts rows through the Service. A drain leaves it running.
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: client}
spec:
  selector:
    matchLabels: {app: client}
  template:
    metadata:
      labels: {app: client}
    spec:
      terminationGracePeriodSeconds: 0
      containers:
        - name: client
          image: IMAGE
          command: [bash, /client/insert_rows.sh]
          volumeMounts: [{name: client, mountPath: /client}]
      volumes: [{name: client, secret: {secretName: client}}]

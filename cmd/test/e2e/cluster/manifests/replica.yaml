apiVersion: v1
kind: Pod
metadata:
  name: {{.Name}}
  namespace: shop
  labels: {app: orders, role: replica, engine: postgresql}
spec:
  dnsPolicy: Default
  terminationGracePeriodSeconds: 5
  enableServiceLinks: false
  automountServiceAccountToken: false
  containers:
    - name: postgresql
      image: mooring.local/postgres:15
      imagePullPolicy: Never
      env:
        - {name: ROLE, value: replica}
        - {name: PRIMARY_HOST, value: {{printf "%q" .Primary}}}
      ports: [{name: postgresql, containerPort: 5432}]
      resources:
        requests: {cpu: 100m, memory: 128Mi}
        limits: {cpu: 400m, memory: 256Mi}
      # The kubelet itself connects; a program started in the container takes the
      # emulated node seconds.
      startupProbe:
        tcpSocket: {port: postgresql}
        periodSeconds: 1
        timeoutSeconds: 10
        failureThreshold: 300
      volumeMounts: [{name: data, mountPath: /var/lib/postgresql/data}]
  volumes: [{name: data, emptyDir: {}}]

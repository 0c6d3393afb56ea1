apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
apiVersion: v1
kind: Pod
metadata:
  name: orders-0
  namespace: shop
  labels: {app: orders, role: primary, engine: postgresql}
spec:
  dnsPolicy: Default
  terminationGracePeriodSeconds: 5
  enableServiceLinks: false
  automountServiceAccountToken: false
  containers:
    - name: postgresql
      image: mooring.local/postgres:15
      imagePullPolicy: Never
      env: [{name: ROLE, value: primary}]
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
---
apiVersion: v1
kind: Pod
metadata:
  name: ledger-0
  namespace: shop
  labels: {app: ledger, role: primary, engine: mariadb}
spec:
  dnsPolicy: Default
  terminationGracePeriodSeconds: 5
  enableServiceLinks: false
  automountServiceAccountToken: false
  containers:
    - name: mariadb
      image: mooring.local/mariadb:10.11
      imagePullPolicy: Never
      ports: [{name: mysql, containerPort: 3306}]
      resources:
        requests: {cpu: 100m, memory: 128Mi}
        limits: {cpu: 500m, memory: 256Mi}
      startupProbe:
        tcpSocket: {port: mysql}
        periodSeconds: 1
        timeoutSeconds: 10
        failureThreshold: 300
      volumeMounts: [{name: data, mountPath: /var/lib/mysql}]
  volumes: [{name: data, emptyDir: {}}]
---
apiVersion: v1
kind: Pod
metadata:
  name: cache-0
  namespace: shop
  labels: {app: cache, role: primary, engine: redis}
spec:
  dnsPolicy: Default
  terminationGracePeriodSeconds: 5
  enableServiceLinks: false
  automountServiceAccountToken: false
  containers:
    - name: redis
      image: mooring.local/redis:7
      imagePullPolicy: Never
      ports: [{name: redis, containerPort: 6379}]
      resources:
        requests: {cpu: 100m, memory: 64Mi}
        limits: {cpu: 100m, memory: 64Mi}
      startupProbe:
        tcpSocket: {port: redis}
        periodSeconds: 1
        timeoutSeconds: 10
        failureThreshold: 300
---
# Shares the node with the databases and does nothing until it is told to.
apiVersion: v1
kind: Pod
metadata:
  name: neighbour
  namespace: shop
  labels: {app: neighbour}
spec:
  dnsPolicy: Default
  terminationGracePeriodSeconds: 1
  enableServiceLinks: false
  automountServiceAccountToken: false
  containers:
    - name: idle
      image: mooring.local/redis:7
      imagePullPolicy: Never
      command: [/bin/sleep, infinity]
      resources:
        requests: {cpu: 10m, memory: 16Mi}
        limits: {cpu: 50m, memory: 32Mi}

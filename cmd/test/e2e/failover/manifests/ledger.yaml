# MariaDB Galera, with the labels of the mariadb-galera chart.
apiVersion: v1
kind: Service
metadata: {name: ledger}
spec:
  selector: {app.kubernetes.io/name: mariadb-galera}
  ports: [{port: 3306}]
---
apiVersion: v1
kind: Service
metadata: {name: ledger-members}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: mariadb-galera}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: ledger}
spec:
  replicas: 3
  serviceName: ledger-members
  selector:
    matchLabels: &labels {app.kubernetes.io/name: mariadb-galera, app.kubernetes.io/instance: ledger}
  template:
    metadata: {labels: *labels}
    spec:
      terminationGracePeriodSeconds: 2
      enableServiceLinks: false
      containers:
      - name: mariadb
        image: mooring.local/mariadb:10.11
        env:
        - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
        command:
        - sh
        - -c
        - |
          peers=ledger-0.ledger-members,ledger-1.ledger-members,ledger-2.ledger-members
          # Only the first start of the first member creates a cluster.
          [ "$HOSTNAME" != ledger-0 ] || [ -e /var/lib/mysql/main ] || peers=
          exec /entry --wsrep-on=ON --wsrep-provider=/usr/lib/galera/libgalera_smm.so --binlog-format=ROW \
            --innodb-autoinc-lock-mode=2 --wsrep-sst-method=rsync --wsrep-node-address="$POD_IP" \
            --wsrep-provider-options='gcache.size=16M;evs.suspect_timeout=PT10S;evs.inactive_timeout=PT30S' \
            --wsrep-cluster-address="gcomm://$peers"
        ports: [{containerPort: 3306}]
        resources:
          requests: {cpu: 150m, memory: 256Mi}
        readinessProbe: {tcpSocket: {port: 3306}, periodSeconds: 10, timeoutSeconds: 30}
        volumeMounts: [{name: data, mountPath: /var/lib/mysql}]
      volumes: [{name: data, emptyDir: {}}]

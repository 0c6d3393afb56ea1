# Redis with three Sentinels. cache-0 is the first primary.
apiVersion: v1
kind: Service
metadata: {name: cache}
spec:
  clusterIP: None
  selector: {app.kubernetes.io/name: redis}
---
apiVersion: v1
kind: Service
metadata: {name: cache-sentinel}
spec:
  selector: {app.kubernetes.io/name: redis-sentinel}
  ports: [{port: 26379}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: cache}
spec:
  replicas: 3
  serviceName: cache
  podManagementPolicy: Parallel
  selector:
    matchLabels: &labels {app.kubernetes.io/name: redis, app.kubernetes.io/instance: cache}
  template:
    metadata: {labels: *labels}
    spec:
      terminationGracePeriodSeconds: 2
      enableServiceLinks: false
      containers:
      - name: redis
        image: mooring.local/redis:7
        command:
        - sh
        - -c
        - |
          if [ "$HOSTNAME" != cache-0 ]; then
            until primary=$(getent hosts cache-0.cache); do sleep 2; done
            set -- --replicaof "${primary%% *}" 6379
          fi
          exec redis-server --save '' --protected-mode no --dir /tmp --repl-diskless-sync-delay 0 "$@"
        ports: [{containerPort: 6379}]
        resources:
          requests: {cpu: 50m, memory: 64Mi}
        readinessProbe: {tcpSocket: {port: 6379}, periodSeconds: 10, timeoutSeconds: 30}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: cache-sentinel}
spec:
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels: &labels {app.kubernetes.io/name: redis-sentinel, app.kubernetes.io/instance: cache}
  template:
    metadata: {labels: *labels}
    spec:
      terminationGracePeriodSeconds: 2
      enableServiceLinks: false
      containers:
      - name: sentinel
        image: mooring.local/redis:7
        command:
        - sh
        - -c
        - |
          until primary=$(getent hosts cache-0.cache); do sleep 2; done
          # The first Sentinel waits for all three, so the one that the canary follows notices a failure before the
          # promotion. The others vote but never reach their quorum, so an election cannot end in a split vote.
          quorum=4
          [ "$HOSTNAME" != cache-sentinel-0 ] || quorum=3
          cat >/tmp/sentinel.conf <<END
          sentinel monitor cache ${primary%% *} 6379 $quorum
          sentinel down-after-milliseconds cache 10000
          sentinel failover-timeout cache 15000
          END
          exec redis-server /tmp/sentinel.conf --sentinel --protected-mode no --dir /tmp
        resources:
          requests: {cpu: 100m, memory: 32Mi}
        readinessProbe: {tcpSocket: {port: 26379}, periodSeconds: 10, timeoutSeconds: 30}

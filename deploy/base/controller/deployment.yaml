apiVersion: apps/v1
kind: Deployment
metadata:
  name: mooring-controller
  namespace: mooring-system
  labels:
    app.kubernetes.io/name: mooring-controller
    app.kubernetes.io/part-of: mooring
spec:
  # One leads, one waits. More wait no better.
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: mooring-controller
  minReadySeconds: 5
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 1
      maxSurge: 1
  template:
    metadata:
      labels:
        app.kubernetes.io/name: mooring-controller
        app.kubernetes.io/part-of: mooring
    spec:
      serviceAccountName: mooring-controller
      priorityClassName: mooring-controller-nonpreempting
      nodeSelector:
        kubernetes.io/os: linux
      enableServiceLinks: false
      # Preferred only: on a cluster of one node both run there.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 100
            podAffinityTerm:
              topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: mooring-controller
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels:
            app.kubernetes.io/name: mooring-controller
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        # So that the group can read the certificate's files.
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
      - name: controller
        image: mooring-controller:v0.10.0
        args:
        - --tls-dir=/etc/mooring/tls
        - --metrics=:9752
        - --namespace=$(POD_NAMESPACE)
        - --identity=$(POD_NAME)
        - --log-json
        - --record-users=:9757
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        ports:
        - name: metrics
          containerPort: 9752
        livenessProbe:
          httpGet:
            path: /healthz
            port: metrics
          initialDelaySeconds: 10
          periodSeconds: 10
          timeoutSeconds: 5
          failureThreshold: 6
        readinessProbe:
          httpGet:
            path: /readyz
            port: metrics
          periodSeconds: 5
          timeoutSeconds: 5
          failureThreshold: 3
        resources:
          # See "Controller size" in docs/reference/installation.md.
          requests:
            cpu: 500m
            memory: 512Mi
          limits:
            cpu: "1"
            memory: 1Gi
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
        volumeMounts:
        - name: tls
          mountPath: /etc/mooring/tls
          readOnly: true
      volumes:
      - name: tls
        secret:
          secretName: mooring-controller-tls
          defaultMode: 0440

{{- if and .Values.controller.reports .Values.controller.reportsClaim }}
{{- fail "reports can be stored in only one place: set either controller.reports or controller.reportsClaim" }}
{{- end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: mooring-controller
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: mooring-controller
    app.kubernetes.io/part-of: mooring
spec:
  # One leads, one waits. More wait no better.
  replicas: {{ .Values.controller.replicas }}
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
        {{- with .Values.controller.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- if or .Values.controller.podAnnotations (include "mooring.before" (list . "1.19")) }}
      annotations:
        {{- with .Values.controller.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- if include "mooring.before" (list . "1.19") }}
        seccomp.security.alpha.kubernetes.io/pod: runtime/default
        {{- end }}
      {{- end }}
    spec:
      serviceAccountName: mooring-controller
      {{- if include "mooring.priorityClasses" . }}
      priorityClassName: mooring-controller-nonpreempting
      {{- end }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
      {{- toYaml . | nindent 6 }}
      {{- end }}
      nodeSelector:
        {{- toYaml .Values.controller.nodeSelector | nindent 8 }}
      {{- with .Values.controller.tolerations }}
      tolerations:
      {{- toYaml . | nindent 6 }}
      {{- end }}
      enableServiceLinks: false
      affinity:
        {{- with .Values.controller.affinity }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- if not (hasKey (.Values.controller.affinity | default dict) "podAntiAffinity") }}
        # Preferred only: on a cluster of one node both run there.
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 100
            podAffinityTerm:
              topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: mooring-controller
        {{- end }}
      {{- if not (include "mooring.before" (list . "1.19")) }}
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels:
            app.kubernetes.io/name: mooring-controller
      {{- end }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        # So that the group can read the certificate's files.
        fsGroup: 65532
        {{- if not (include "mooring.before" (list . "1.19")) }}
        seccompProfile:
          type: RuntimeDefault
        {{- end }}
      containers:
      - name: controller
        image: {{ include "mooring.image" (list . .Values.controller) }}
        {{- with .Values.imagePullPolicy }}
        imagePullPolicy: {{ . }}
        {{- end }}
        args:
        - --tls-dir=/etc/mooring/tls
        - --metrics=:9752
        - --namespace=$(POD_NAMESPACE)
        - --identity=$(POD_NAME)
        - --log-json
        {{- if .Values.controller.recordUsers }}
        - --record-users=:9757
        {{- else }}
        - --record-users=
        {{- end }}
        {{- if .Values.secureMetrics }}
        - --metrics-tls-dir=/etc/mooring/metrics
        {{- end }}
        {{- if .Values.controller.nodeTopologies }}
        - --node-topologies
        {{- end }}
        {{- with .Values.controller.prometheus }}
        - --prometheus={{ . }}
        {{- end }}
        {{- with .Values.controller.reports }}
        - --reports={{ . }}
        {{- end }}
        {{- if .Values.controller.reportsClaim }}
        - --reports=/reports
        {{- end }}
        {{- if .Values.controller.page }}
        - --page=127.0.0.1:9753
        {{- end }}
        {{- if .Values.controller.webhook }}
        - --webhook=:9754
        {{- end }}
        {{- if .Values.controller.extender }}
        - --extender=:9755
        - --extender-tls-dir=/etc/mooring/extender
        {{- end }}
        {{- if include "mooring.before" (list . "1.30") }}
        - --admission=:9756
        {{- end }}
        {{- if eq (toString .Values.requireVerified) "false" }}
        - --require-verified=false
        {{- end }}
        {{- with .Values.controller.extraArgs }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        {{- with .Values.controller.extraEnv }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- with .Values.controller.reportsSecret }}
        envFrom:
        - secretRef:
            name: {{ . }}
        {{- end }}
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
          {{- toYaml .Values.controller.resources | nindent 10 }}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
        volumeMounts:
        - name: tls
          mountPath: /etc/mooring/tls
          readOnly: true
        {{- if .Values.secureMetrics }}
        - name: metrics-tls
          mountPath: /etc/mooring/metrics
          readOnly: true
        {{- end }}
        {{- if .Values.controller.reportsClaim }}
        - name: reports
          mountPath: /reports
        {{- end }}
        {{- if .Values.controller.extender }}
        - name: extender
          mountPath: /etc/mooring/extender
          readOnly: true
        {{- end }}
        {{- with .Values.controller.extraVolumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      volumes:
      - name: tls
        secret:
          secretName: {{ .Values.tls.controllerSecret }}
          defaultMode: 0440
      {{- if .Values.secureMetrics }}
      - name: metrics-tls
        secret:
          secretName: {{ .Values.tls.agentSecret }}
          defaultMode: 0440
      {{- end }}
      {{- with .Values.controller.reportsClaim }}
      - name: reports
        persistentVolumeClaim:
          claimName: {{ . }}
      {{- end }}
      {{- if .Values.controller.extender }}
      - name: extender
        secret:
          secretName: mooring-extender-tls
          defaultMode: 0440
      {{- end }}
      {{- with .Values.controller.extraVolumes }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
---
apiVersion: policy/v1{{ if include "mooring.before" (list . "1.21") }}beta1{{ end }}
kind: PodDisruptionBudget
metadata:
  name: mooring-controller
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: mooring-controller
    app.kubernetes.io/part-of: mooring
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: mooring-controller
---
# For scraping: it names every replica and balances nothing.
apiVersion: v1
kind: Service
metadata:
  name: mooring-controller
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: mooring-controller
    app.kubernetes.io/part-of: mooring
spec:
  clusterIP: None
  selector:
    app.kubernetes.io/name: mooring-controller
  ports:
  - name: metrics
    port: 9752
    targetPort: metrics

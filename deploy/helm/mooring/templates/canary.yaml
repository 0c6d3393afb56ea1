{{- if .Values.canary.enabled }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: mooring-canary
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: mooring-canary
    app.kubernetes.io/part-of: mooring
---
# Secrets are granted by name in each namespace. See deploy/canary/role.yaml.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mooring-canary
  labels:
    app.kubernetes.io/name: mooring-canary
    app.kubernetes.io/part-of: mooring
rules:
- apiGroups: [mooring.dev]
  resources: [chaosexperiments]
  verbs: [get, list, watch]
- apiGroups: [mooring.dev]
  resources: [chaosexperiments/status]
  verbs: [patch]
- apiGroups: [mooring.dev]
  resources: [databasepolicies]
  verbs: [get]
- apiGroups: [""]
  resources: [services]
  verbs: [get, list]
- apiGroups: [""]
  resources: [endpoints]
  verbs: [get]
- apiGroups: [discovery.k8s.io]
  resources: [endpointslices]
  verbs: [list]
- apiGroups: [""]
  resources: [pods]
  verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: mooring-canary
  labels:
    app.kubernetes.io/name: mooring-canary
    app.kubernetes.io/part-of: mooring
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mooring-canary
subjects:
- kind: ServiceAccount
  name: mooring-canary
  namespace: {{ .Release.Namespace }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: mooring-canary
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: mooring-canary
    app.kubernetes.io/part-of: mooring
spec:
  # A second canary would take the first one's experiments for abandoned.
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app.kubernetes.io/name: mooring-canary
  template:
    metadata:
      labels:
        app.kubernetes.io/name: mooring-canary
        app.kubernetes.io/part-of: mooring
        {{- with .Values.canary.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- if or .Values.canary.podAnnotations (include "mooring.before" (list . "1.19")) }}
      annotations:
        {{- with .Values.canary.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- if include "mooring.before" (list . "1.19") }}
        seccomp.security.alpha.kubernetes.io/pod: runtime/default
        {{- end }}
      {{- end }}
    spec:
      serviceAccountName: mooring-canary
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
      {{- toYaml . | nindent 6 }}
      {{- end }}
      nodeSelector:
        {{- toYaml .Values.canary.nodeSelector | nindent 8 }}
      {{- with .Values.canary.tolerations }}
      tolerations:
      {{- toYaml . | nindent 6 }}
      {{- end }}
      {{- with .Values.canary.affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        # Before Kubernetes 1.19, only this group can read the service account's token.
        fsGroup: 65532
        {{- if not (include "mooring.before" (list . "1.19")) }}
        seccompProfile:
          type: RuntimeDefault
        {{- end }}
      containers:
      - name: canary
        image: {{ include "mooring.image" (list . .Values.controller) }}
        {{- with .Values.imagePullPolicy }}
        imagePullPolicy: {{ . }}
        {{- end }}
        args:
        - canary
        - --identity=$(POD_NAME)
        - --log-json
        {{- with .Values.canary.extraArgs }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        {{- with .Values.canary.extraEnv }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        resources:
          {{- toYaml .Values.canary.resources | nindent 10 }}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
        {{- with .Values.canary.extraVolumeMounts }}
        volumeMounts:
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.canary.extraVolumes }}
      volumes:
      {{- toYaml . | nindent 6 }}
      {{- end }}
{{- end }}

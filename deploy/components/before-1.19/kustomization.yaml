# Adapts the agents and the controller to Kubernetes 1.16 to 1.18. List it after before-1.30.
# To enable it, add this to your overlay:
#   components: [../../components/before-1.19]
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
- target: {kind: DaemonSet, name: mooring-agent}
  patch: |-
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: mooring-agent}
    spec:
      template:
        metadata:
          annotations:
            seccomp.security.alpha.kubernetes.io/pod: unconfined
        spec:
          # These versions would evict databases for it, whatever the class says.
          priorityClassName: null
          containers:
          - name: agent
            securityContext: {seccompProfile: null}
            # 1.16 and 1.17 have no startup probe.
            livenessProbe: {initialDelaySeconds: 180}
- target: {kind: DaemonSet, name: mooring-uninstall}
  patch: |-
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: mooring-uninstall}
    spec:
      template:
        metadata:
          annotations:
            seccomp.security.alpha.kubernetes.io/pod: unconfined
        spec:
          initContainers:
          - name: clean
            securityContext: {seccompProfile: null}
          containers:
          - name: done
            securityContext: {seccompProfile: null}
# These versions drop preemptionPolicy, so the classes would preempt pods even after an upgrade.
- target: {kind: PriorityClass, labelSelector: app.kubernetes.io/part-of=mooring}
  patch: |-
    {apiVersion: v1, kind: Any, metadata: {name: any}, $patch: delete}
- target: {kind: Deployment, name: mooring-controller}
  patch: |-
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: mooring-controller}
    spec:
      template:
        metadata:
          annotations:
            seccomp.security.alpha.kubernetes.io/pod: runtime/default
        spec:
          priorityClassName: null
          topologySpreadConstraints: null
          securityContext: {seccompProfile: null}
- target: {kind: Deployment, name: mooring-canary}
  patch: |-
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: mooring-canary}
    spec:
      template:
        metadata:
          annotations:
            seccomp.security.alpha.kubernetes.io/pod: runtime/default
        spec:
          securityContext: {seccompProfile: null}
# There is no events.k8s.io/v1.
- target: {kind: ClusterRole, name: mooring-controller}
  patch: |-
    - op: add
      path: /rules/-
      value: {apiGroups: [""], resources: [events], verbs: [create, patch]}

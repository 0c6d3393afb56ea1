# The agent is not privileged, but no smaller constraint that OpenShift comes with lets it see
# the host.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: mooring-agent-scc
  namespace: mooring-system
  labels:
    app.kubernetes.io/part-of: mooring
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: system:openshift:scc:privileged
subjects:
- kind: ServiceAccount
  name: mooring-agent
  namespace: mooring-system
# The account of deploy/uninstall.
- kind: ServiceAccount
  name: default
  namespace: mooring-system
---
# The controller runs as a user of its own choice.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: mooring-controller-scc
  namespace: mooring-system
  labels:
    app.kubernetes.io/part-of: mooring
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: system:openshift:scc:nonroot-v2
subjects:
- kind: ServiceAccount
  name: mooring-controller
  namespace: mooring-system
- kind: ServiceAccount
  name: mooring-canary
  namespace: mooring-system

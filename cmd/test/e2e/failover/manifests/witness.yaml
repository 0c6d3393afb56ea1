apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: witness}
---
apiVersion: v1
kind: Pod
metadata: {name: witness}
spec:
  # On the canary's node, so that their clocks agree.
  nodeName: node2
  serviceAccountName: witness
  automountServiceAccountToken: false
  containers:
  - name: witness
    image: mooring.local/witness:1
    args: [witness]
    resources:
      requests: {cpu: 200m}

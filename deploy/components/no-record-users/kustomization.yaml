# Removes the webhook that records who creates, changes and deletes Mooring resources.
# To use it, add this to your overlay:
#   components: [../../components/no-record-users]
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
- target: {kind: Service|.*WebhookConfiguration|.*Role|.*RoleBinding, name: mooring-users|mooring-record-users}
  patch: |-
    $patch: delete
    kind: Any
    metadata: {name: any}
- target: {kind: Deployment, name: mooring-controller}
  patch: |-
    - {op: test, path: /spec/template/spec/containers/0/args/5, value: "--record-users=:9757"}
    - {op: replace, path: /spec/template/spec/containers/0/args/5, value: "--record-users="}
- target: {kind: NetworkPolicy, name: mooring-controller}
  patch: |-
    - {op: test, path: /spec/ingress/0/ports/1/port, value: 9757}
    - {op: remove, path: /spec/ingress/0/ports/1}

# Records who creates, changes and deletes Mooring resources, with a webhook that never rejects a request.
# To enable it, add this to your overlay:
#   components: [../../components/record-users]
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
- webhook.yaml
patches:
- target: {kind: Deployment, name: mooring-controller}
  patch: |-
    - op: add
      path: /spec/template/spec/containers/0/args/-
      value: --record-users=:9757
- target: {kind: NetworkPolicy, name: mooring-controller}
  patch: |-
    - op: add
      path: /spec/ingress/0/ports/-
      value: {port: 9757, protocol: TCP}

# Never reads statements inside TLS, whatever a policy specifies.
# To use it, add this to your overlay:
#   components: [../../components/no-tls-text]
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
- target: {kind: DaemonSet, name: mooring-agent}
  patch: |-
    - op: add
      path: /spec/template/spec/containers/0/args/-
      value: --tls-text=false

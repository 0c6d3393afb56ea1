# Reads statements inside TLS only where a policy sets spec.statements.tlsText.
# To use it, add this to your overlay:
#   components: [../../components/tls-text-by-policy]
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
- target: {kind: DaemonSet, name: mooring-agent}
  patch: |-
    - op: add
      path: /spec/template/spec/containers/0/args/-
      value: --tls-text-by-default=false

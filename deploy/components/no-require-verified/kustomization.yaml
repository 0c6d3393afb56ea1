# Runs a harmful fault without accept: Damage, even if it is not verified that the database recovers from it.
# To use it, add this to your overlay:
#   components: [../../components/no-require-verified]
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
- target: {kind: DaemonSet, name: mooring-agent}
  patch: |-
    - op: add
      path: /spec/template/spec/containers/0/args/-
      value: --require-verified=false
- target: {kind: Deployment, name: mooring-controller}
  patch: |-
    - op: add
      path: /spec/template/spec/containers/0/args/-
      value: --require-verified=false

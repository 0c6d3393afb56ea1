# Adapts the component monitoring to the overlay agent-only. That has no CA, so each agent signs its own certificate.
# To enable it, add this to your overlay:
#   components: [../../components/monitoring, ../../components/monitoring/agent-only]
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
- target: {kind: ServiceMonitor, name: mooring-agent}
  patch: |-
    - op: replace
      path: /spec/endpoints/0/tlsConfig
      value: {insecureSkipVerify: true}

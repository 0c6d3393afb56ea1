# Adds ServiceMonitors, their token and rules for the Prometheus Operator.
# To enable it, add this to your overlay:
#   components: [../../components/monitoring]
# With the overlay agent-only, also list monitoring/agent-only.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
- monitors.yaml
- rules.yaml
- token.yaml

# Runs the canary, a database client that measures write downtime and lost commits in experiments
# with spec.canary. Its logins are set up in deploy/canary. List it before before-1.19.
# To enable it, add this to your overlay:
#   components: [../../components/canary]
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
- rbac.yaml
- deployment.yaml

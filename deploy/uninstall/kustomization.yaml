# Runs a pod on each node that reverts and removes what the agent left there. Stop the agents first;
# see "Uninstall without the CLI" in docs/reference/installation.md.
#   kubectl apply -k deploy/uninstall
#   kubectl -n mooring-system rollout status daemonset/mooring-uninstall
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- daemonset.yaml

apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- rbac.yaml
- metrics-rbac.yaml
- priority.yaml
- daemonset.yaml
- service.yaml

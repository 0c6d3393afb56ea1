apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- rbac.yaml
- priority.yaml
- deployment.yaml
- disruption.yaml
- network.yaml
- service.yaml
- users.yaml

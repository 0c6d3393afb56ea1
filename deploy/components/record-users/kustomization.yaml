# This is the default, so the component changes nothing. The component no-record-users turns it off.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: []

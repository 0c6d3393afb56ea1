# Requires TLS and a Kubernetes token for all metrics of the agents and the controller.
# To enable it, add this to your overlay, after the component monitoring if you use that:
#   components: [../../components/secure-metrics]
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
- token.yaml
patches:
- target: {kind: DaemonSet, name: mooring-agent}
  patch: |-
    - op: add
      path: /spec/template/spec/containers/0/args/-
      value: --metrics-tls-dir=/etc/mooring/tls
# The controller's own certificate is valid only for a client, so it serves that of the agents.
- target: {kind: Deployment, name: mooring-controller}
  patch: |-
    - op: add
      path: /spec/template/spec/containers/0/args/-
      value: --metrics-tls-dir=/etc/mooring/metrics
    - op: add
      path: /spec/template/spec/containers/0/volumeMounts/-
      value: {name: metrics-tls, mountPath: /etc/mooring/metrics, readOnly: true}
    - op: add
      path: /spec/template/spec/volumes/-
      value: {name: metrics-tls, secret: {secretName: mooring-agent-tls, defaultMode: 0440}}
- target: {kind: ServiceMonitor, name: mooring-agent}
  patch: |-
    - op: remove
      path: /spec/endpoints/1
    - op: remove
      path: /spec/endpoints/0/relabelings/1
- target: {kind: ServiceMonitor, name: mooring-controller}
  patch: |-
    - op: add
      path: /spec/endpoints/0/scheme
      value: https
    - op: add
      path: /spec/endpoints/0/bearerTokenSecret
      value: {name: mooring-prometheus, key: token}
    - op: add
      path: /spec/endpoints/0/tlsConfig
      value: {serverName: mooring-agent, ca: {secret: {name: mooring-agent-tls, key: ca.crt}}}

# The controller is reached for its metrics only, and reaches the API server, the
# cluster's DNS and the agents. The agents are in the host's network, which network
# policies do not cover: there, mutual TLS decides who is heard.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: mooring-controller
  namespace: mooring-system
  labels:
    app.kubernetes.io/name: mooring-controller
    app.kubernetes.io/part-of: mooring
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: mooring-controller
  policyTypes: [Ingress, Egress]
  ingress:
  - ports:
    - port: 9752
      protocol: TCP
    - port: 9757
      protocol: TCP
  egress:
  # No addresses: those of the API server and of the nodes differ from cluster to
  # cluster. Narrow these in an overlay where they are known.
  - ports:
    - port: 443
      protocol: TCP
    - port: 6443
      protocol: TCP
    - port: 9751
      protocol: TCP
  - ports:
    - port: 53
      protocol: UDP
    - port: 53
      protocol: TCP

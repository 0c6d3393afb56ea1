# It selects nobody: the controller that leads makes it lead to itself, since it alone is
# connected to the agents.
apiVersion: v1
kind: Service
metadata:
  name: mooring-extender
  namespace: mooring-system
  labels:
    app.kubernetes.io/name: mooring-controller
    app.kubernetes.io/part-of: mooring
spec:
  ports:
  - name: https
    port: 443
    targetPort: 9755

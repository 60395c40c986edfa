# Gives each pod a stable name. No pod is ready before all have met, so the names must resolve earlier.
apiVersion: v1
kind: Service
metadata:
  name: kvorum-peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: kvorum
  ports:
    - name: kvorum
      port: 45678
---
# The address for clients; it leads only to pods that pass /servingz.
apiVersion: v1
kind: Service
metadata:
  name: kvorum
spec:
  selector:
    app.kubernetes.io/name: kvorum
  ports:
    - name: kvorum
      port: 45678
    # With --redis-port in statefulset.yaml:
    # - name: redis
    #   port: 6379

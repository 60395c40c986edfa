# Three replicas keep their majority with one pod down.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: kvorum
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: kvorum

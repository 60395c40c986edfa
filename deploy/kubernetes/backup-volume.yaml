# The volume of the backup agent. It is not in kustomization.yaml, so that "kubectl delete -k" keeps the backups.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: kvorum-backup
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      # Every backup is a full copy, and a week of hourly ones is 168 copies.
      storage: 100Gi

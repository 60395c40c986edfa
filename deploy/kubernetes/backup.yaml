# The backup agent. Once the cluster runs, create its Secret and volume, and list this file in kustomization.yaml:
#   kvorum token create backup --role admin --output certs/backup/backup.token
#   kubectl create secret generic kvorum-backup --namespace "$NAMESPACE" --from-file=certs/ca.crt --from-file=certs/backup/backup.token
#   kubectl apply --namespace "$NAMESPACE" -f deploy/kubernetes/backup-volume.yaml
# For S3, put the AWS_* variables in a file:
#   kubectl create secret generic kvorum-backup-s3 --namespace "$NAMESPACE" --from-env-file=certs/backup.env
# With an IAM role for the pod's service account, leave out the keys and add a serviceAccountName below.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: kvorum-backup
spec:
  replicas: 1
  # The volume attaches to one machine at a time.
  strategy:
    type: Recreate
  # The Services and the disruption budget select the name "kvorum", and must not count this pod.
  selector:
    matchLabels:
      app.kubernetes.io/name: kvorum-backup
  template:
    metadata:
      labels:
        app.kubernetes.io/name: kvorum-backup
    spec:
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: backup
          image: kvorum
          envFrom:
            - secretRef: { name: kvorum-backup-s3, optional: true }
          args:
            - client
            - -s
            - kvorum:45678
            - --ca-file=/security/ca.crt
            - --token-file=/security/backup.token
            - backup
            # Or s3://BUCKET/PATH, which needs neither the volume "data" nor its claim.
            - /data/backups
            - --every=1h
            - --keep=7d
            # To encrypt, with a public key from age-keygen:
            # - --recipient=age1...
          resources:
            requests:
              cpu: 100m
              memory: 512Mi
            limits:
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /data
            - name: security
              mountPath: /security
              readOnly: true
            - name: tmp
              mountPath: /tmp
      volumes:
        - name: data
          persistentVolumeClaim:
            claimName: kvorum-backup
        - name: security
          secret:
            secretName: kvorum-backup
            # 0440: the files belong to root and to fsGroup.
            defaultMode: 288
        - name: tmp
          emptyDir: {}

# All pods share one wildcard certificate, so that scaling needs no new one. With $NAMESPACE set, create its Secret first:
#   kvorum security init certs --hosts kvorum --alt-names "*.kvorum-peers.$NAMESPACE.svc,kvorum.$NAMESPACE,kvorum.$NAMESPACE.svc,kvorum.$NAMESPACE.svc.cluster.local,localhost,127.0.0.1"
#   kubectl create secret generic kvorum-security --namespace "$NAMESPACE" --from-file=certs/kvorum
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kvorum
spec:
  # At first, the number of --seeds, which never change. To grow, raise it and run "kvorum cluster add" for the new pods. Until then they
  # are spares and not ready, which blocks evictions. To shrink, run "kvorum cluster drain" for the last pods first.
  replicas: 3
  serviceName: kvorum-peers
  # The cluster forms only when all seeds run at the same time.
  podManagementPolicy: Parallel
  # Under Parallel, a RollingUpdate deletes a pod even while another is down. Run rollout.sh after each change of the template.
  updateStrategy:
    type: OnDelete
    # Clears the defaults of an existing RollingUpdate, which the API server would reject.
    rollingUpdate: null
  selector:
    matchLabels:
      app.kubernetes.io/name: kvorum
  template:
    metadata:
      labels:
        app.kubernetes.io/name: kvorum
    spec:
      enableServiceLinks: false
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: kvorum
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: kvorum
      containers:
        - name: kvorum
          image: kvorum
          env:
            - name: POD
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - name: PEERS
              value: kvorum-peers.$(NAMESPACE).svc
          args:
            - server
            - --host=0.0.0.0
            - --port=45678
            # A subdirectory, because the root of a volume belongs to root and may hold lost+found.
            - --data-dir=/data/node
            - --security-dir=/security
            # Only while you secure a cluster that already runs:
            # - --security-transition
            # To serve the Redis protocol too, with the port in services.yaml:
            # - --redis-port=6379
            # - --redis-failover
            # Serves until every proxy has dropped the pod from the Service.
            - --shutdown-delay=5s
            - --advertise=$(POD).$(PEERS)
            - --seeds=kvorum-0.$(PEERS):45678,kvorum-1.$(PEERS):45678,kvorum-2.$(PEERS):45678
            # The server answers 421 to a Host header that it does not know.
            - --allowed-host=kvorum
            - --allowed-host=kvorum.$(NAMESPACE)
            - --allowed-host=kvorum.$(NAMESPACE).svc
            - --allowed-host=kvorum.$(NAMESPACE).svc.cluster.local
            - --allowed-host=kvorum-peers
            - --allowed-host=kvorum-peers.$(NAMESPACE)
            - --allowed-host=kvorum-peers.$(NAMESPACE).svc
            - --allowed-host=kvorum-peers.$(NAMESPACE).svc.cluster.local
            - --allowed-host=$(POD).kvorum-peers
            - --allowed-host=$(POD).kvorum-peers.$(NAMESPACE)
            - --allowed-host=$(POD).kvorum-peers.$(NAMESPACE).svc.cluster.local
          ports:
            - name: kvorum
              containerPort: 45678
          # Only /livez may restart a pod: the other probes fail on every node while a majority is lost.
          startupProbe:
            httpGet: { path: /livez, port: kvorum, scheme: HTTPS }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: { path: /livez, port: kvorum, scheme: HTTPS }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /servingz, port: kvorum, scheme: HTTPS }
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            requests:
              cpu: 500m
              memory: 1Gi
            # The server takes this limit as its memory budget. It needs at least 256Mi.
            limits:
              memory: 1Gi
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
        - name: security
          secret:
            secretName: kvorum-security
            # 0440: the files belong to root and to fsGroup.
            defaultMode: 288
        # Restores and imports spool here, on the node's disk. "medium: Memory" would count against the memory limit.
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi

apiVersion: v1
kind: Service
metadata:
  name: redis
  labels:
    app.kubernetes.io/name: redis
spec:
  selector:
    app.kubernetes.io/name: redis
  ports:
    - name: redis
      port: 6379
      targetPort: redis
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: redis
  labels:
    app.kubernetes.io/name: redis
spec:
  replicas: 1 # of this server: replicas of a Redis are not independent, see the overlay redlock for more servers
  serviceName: redis
  selector:
    matchLabels:
      app.kubernetes.io/name: redis
  template:
    metadata:
      labels:
        app.kubernetes.io/name: redis
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 10
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: redis
          image: redis:8
          # The password stays in its file. Redis reads a hash of it from standard input, so that no character needs quoting.
          # The user has the permissions in docs/connect.md#a-redis-user for one election.
          command:
            - sh
            - -ec
            - |
              hash=$(sha256sum </etc/redis/password)
              key="{$POD_NAMESPACE/$ELECTION}"
              exec redis-server - "$@" <<END
              user elector on #${hash%% *} \
                ~$key:lease ~$key:epoch ~$key:term ~$key:timer ~$key:history &$key:released \
                +get +set +del +incr +pttl +pexpire +publish +eval +evalsha +subscribe +unsubscribe +pubsub|numsub +ping \
                +info +lpush +lindex +lset +ltrim +lrange
              END
            - redis # This is the script's name in errors. The args follow it.
          args:
            # What has been acknowledged is kept: a lease, or an epoch, that a restart forgets is granted twice.
            - --appendonly
            - "yes"
            - --appendfsync
            - always
            # Each renewal makes the log longer. By default Redis first compacts it at 64 MiB, when the volume is already full.
            - --auto-aof-rewrite-min-size
            - 4mb
            - --save
            - ""
            - --dir
            - /data
            - --user
            - default
            - "off"
            - --maxmemory-policy
            - noeviction
          env:
            - name: ELECTION
              value: example-controller
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
          ports:
            - name: redis
              containerPort: 6379
          readinessProbe:
            tcpSocket:
              port: redis
            periodSeconds: 2
          resources:
            requests:
              cpu: 20m
              memory: 32Mi
            limits:
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /data
            - name: password
              mountPath: /etc/redis
              readOnly: true
      volumes:
        - name: password
          secret:
            secretName: redis
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 64Mi

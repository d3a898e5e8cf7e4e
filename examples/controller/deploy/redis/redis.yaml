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
          command: [redis-server]
          args:
            # What has been acknowledged is kept: a lease, or an epoch, that a restart forgets is granted twice.
            - --appendonly
            - "yes"
            - --appendfsync
            - always
            - --save
            - ""
            - --dir
            - /data
            - --maxmemory-policy
            - noeviction
            - --user
            - default
            - "off"
            # This user has the rights of docs/connect.md#a-redis-user for one election.
            - --user
            - elector
            - "on"
            - ">$(REDIS_PASSWORD)"
            - "~{$(POD_NAMESPACE)/$(ELECTION)}:lease"
            - "~{$(POD_NAMESPACE)/$(ELECTION)}:epoch"
            - "~{$(POD_NAMESPACE)/$(ELECTION)}:term"
            - "~{$(POD_NAMESPACE)/$(ELECTION)}:timer"
            - "~{$(POD_NAMESPACE)/$(ELECTION)}:history"
            - "&{$(POD_NAMESPACE)/$(ELECTION)}:released"
            - +get
            - +set
            - +del
            - +incr
            - +pttl
            - +pexpire
            - +publish
            - +eval
            - +evalsha
            - +subscribe
            - +unsubscribe
            - +pubsub|numsub
            - +ping
            - +info
            - +lpush
            - +lindex
            - +lset
            - +ltrim
            - +lrange
          env:
            - name: ELECTION
              value: example-controller
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: REDIS_PASSWORD
              valueFrom:
                secretKeyRef:
                  name: redis
                  key: password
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
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 64Mi

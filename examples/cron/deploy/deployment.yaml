apiVersion: apps/v1
kind: Deployment
metadata:
  name: task-controller
  namespace: default
  labels:
    app.kubernetes.io/name: task-controller
spec:
  replicas: 3
  selector:
    matchLabels:
      app.kubernetes.io/name: task-controller
  template:
    metadata:
      labels:
        app.kubernetes.io/name: task-controller
    spec:
      serviceAccountName: task-controller
      enableServiceLinks: false
      # Above the 20 s that the Scheduler leaves to a run, so that there is time to record its end.
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: task-controller
      containers:
        - name: controller
          image: task-controller:dev
          args:
            - --redis=redis:6379
            - --redis-volatile # for one server that may lose its data; docs/redis.md has the flags of other set-ups
            - --health-probe-bind-address=:8081
            - --metrics-bind-address=:8080
          env:
            - name: REDLOCK_PASSWORD
              valueFrom:
                secretKeyRef:
                  name: redis
                  key: password
                  optional: true
          ports:
            - name: metrics
              containerPort: 8080
            - name: probes
              containerPort: 8081
          # It fails when a run ignores the end of its context. It does not ask Redis, which a restart would not bring back.
          livenessProbe:
            httpGet:
              path: /healthz
              port: probes
            periodSeconds: 10
            failureThreshold: 3
          resources:
            requests:
              cpu: 20m
              memory: 48Mi
            limits:
              memory: 128Mi # none for the CPU, because a replica that is throttled renews its leases late
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]

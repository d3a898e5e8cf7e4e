apiVersion: apps/v1
kind: Deployment
metadata:
  name: example-controller
  labels:
    app.kubernetes.io/name: example-controller
spec:
  replicas: 3
  selector:
    matchLabels:
      app.kubernetes.io/name: example-controller
  strategy:
    rollingUpdate:
      maxUnavailable: 0 # a follower is ready before the leader is asked to end
      maxSurge: 1
  template:
    metadata:
      labels:
        app.kubernetes.io/name: example-controller
    spec:
      serviceAccountName: example-controller
      enableServiceLinks: false
      # After 30s, controller-runtime would release the lease even if work still ran. The kubelet kills the process before that.
      terminationGracePeriodSeconds: 25
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      # If one node fails with both the leader and Redis, the next leader waits for two minutes.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: redis
      volumes:
        - name: redis
          secret:
            secretName: redis
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: example-controller
      containers:
        - name: controller
          image: example-controller
          # An overlay adds --leader-elect-redis.
          args:
            - --identity=$(POD_NAME)
            - --namespace=$(POD_NAMESPACE)
            - --leader-elect-redis-user=elector
            - --leader-elect-redis-password-file=/etc/redis/password
            - --health-probe-bind-address=:8081
            - --metrics-bind-address=:8080
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
          volumeMounts:
            - name: redis
              mountPath: /etc/redis
              readOnly: true
          ports:
            - name: metrics
              containerPort: 8080
            - name: probes
              containerPort: 8081
          # This probe does not ask Redis, because a restart would not bring Redis back.
          livenessProbe:
            httpGet:
              path: /healthz
              port: probes
            periodSeconds: 10
            failureThreshold: 3
          # If Redis refuses the password, this probe stops a rollout at its first Pod.
          readinessProbe:
            httpGet:
              path: /readyz
              port: probes
            periodSeconds: 5
            timeoutSeconds: 3
          resources:
            requests:
              cpu: 20m
              memory: 48Mi
            limits:
              memory: 128Mi # none for the CPU: being throttled is a pause, and costs validity
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: example-controller
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: example-controller

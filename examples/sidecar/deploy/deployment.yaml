apiVersion: apps/v1
kind: Deployment
metadata:
  name: reports
  labels:
    app.kubernetes.io/name: reports
spec:
  replicas: 3
  selector:
    matchLabels:
      app.kubernetes.io/name: reports
  strategy:
    rollingUpdate:
      maxUnavailable: 0 # a follower is ready before the leader is asked to end
      maxSurge: 1
  template:
    metadata:
      labels:
        app.kubernetes.io/name: reports
    spec:
      serviceAccountName: reports
      automountServiceAccountToken: false # The token may patch Pods, so only the sidecar mounts it.
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30 # above --done-timeout
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        # Both containers are asked to end at the same time: the sidecar tells the program to stop, waits for that, and
        # releases the lease. A native sidecar, which ends after the program, would learn of it too late.
        - name: sidecar
          image: redlock
          args:
            - sidecar
            - reports
            - --redis=redis:6379
            - --user=elector
            - --namespace=$(POD_NAMESPACE)
            - --identity=$(POD_NAME)
            - --require-reader
            - --label-pod=leader-of
            - --listen=:4040 # for the probes and the Service; others in the network can only read
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: REDLOCK_PASSWORD
              valueFrom:
                secretKeyRef:
                  name: redis
                  key: password
          ports:
            - name: sidecar
              containerPort: 4040
          livenessProbe:
            httpGet:
              path: /healthz
              port: sidecar
            periodSeconds: 10
            failureThreshold: 3
          readinessProbe: # so that an update with wrong settings for Redis stops at its first Pod
            httpGet:
              path: /readyz
              port: sidecar
            periodSeconds: 5
            timeoutSeconds: 2
          resources:
            requests:
              cpu: 10m
              memory: 32Mi
            limits:
              memory: 64Mi # none for the CPU: being throttled is a pause, and costs validity
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: token
              mountPath: /var/run/secrets/kubernetes.io/serviceaccount
              readOnly: true
        # Any program that follows http://127.0.0.1:4040/events?reader=program. This one runs a loop while its Pod leads.
        - name: program
          image: curlimages/curl
          command: [sh, /program/leader.sh]
          args:
            - sh
            - -c
            - 'while sleep 1; do echo "working under epoch $EPOCH"; done'
          resources:
            requests:
              cpu: 10m
              memory: 16Mi
            limits:
              memory: 64Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: program
              mountPath: /program
      volumes:
        - name: program
          configMap:
            name: program
        # These are the files that Kubernetes would otherwise mount in every container.
        - name: token
          projected:
            sources:
              - serviceAccountToken:
                  path: token
              - configMap:
                  name: kube-root-ca.crt
                  items:
                    - key: ca.crt
                      path: ca.crt
              - downwardAPI:
                  items:
                    - path: namespace
                      fieldRef:
                        fieldPath: metadata.namespace

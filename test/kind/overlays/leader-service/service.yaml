apiVersion: v1
kind: Service
metadata:
  name: leader
spec:
  selector:
    app.kubernetes.io/name: example-controller
    leader-of: example-controller
  ports:
    - name: http
      port: 80
      targetPort: metrics # they show whether the one that answers leads

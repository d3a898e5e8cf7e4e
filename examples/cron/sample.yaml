apiVersion: cron.example.com/v1
kind: Task
metadata:
  name: report
spec:
  schedule: "* * * * *"
  timeZone: Europe/Berlin
  workSeconds: 5

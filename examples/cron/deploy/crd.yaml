apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: tasks.cron.example.com
spec:
  group: cron.example.com
  scope: Namespaced
  names: {kind: Task, listKind: TaskList, plural: tasks, singular: task}
  versions:
    - name: v1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Schedule, type: string, jsonPath: .spec.schedule}
        - {name: Timezone, type: string, jsonPath: .spec.timeZone}
        - {name: Suspended, type: boolean, jsonPath: .status.suspended}
        - {name: Active, type: boolean, jsonPath: .status.active}
        - {name: Last Schedule, type: date, jsonPath: .status.lastScheduleTime}
        - {name: Next Schedule, type: string, jsonPath: .status.nextScheduleTime} # a date in the future prints as <invalid>
        - {name: Problem, type: string, jsonPath: .status.problem}
      schema:
        openAPIV3Schema:
          type: object
          description: A Task is work that one replica of the controller does on a schedule.
          required: [spec]
          properties:
            spec:
              type: object
              required: [schedule]
              properties:
                schedule:
                  type: string
                  maxLength: 256
                  description: >-
                    Five fields as in a CronJob, a macro such as "@daily", or an interval such as "@every 90m". An interval
                    counts from the creation of the Task, or from the edit that sets it.
                timeZone:
                  type: string
                  maxLength: 64
                  description: The zone of the schedule, such as Europe/Berlin. The default is UTC.
                suspend:
                  type: boolean
                  description: Skips the ticks. A run in progress ends normally.
                workSeconds:
                  type: integer
                  format: int32
                  minimum: 0
                  maximum: 86400
                  description: How long the example pretends to work.
            status:
              type: object
              properties:
                observedGeneration: {type: integer, format: int64, description: The generation that this status describes.}
                active: {type: boolean, description: A run is in progress.}
                suspended: {type: boolean, description: "Ticks are skipped, because of spec.suspend or redlock suspend."}
                lastScheduleTime: {type: string, format: date-time, description: The tick of the last run.}
                lastSuccessfulTime: {type: string, format: date-time, description: The end of the last run that succeeded.}
                nextScheduleTime: {type: string, format: date-time, description: The next tick.}
                problem: {type: string, description: Why the Task does not run as scheduled.}

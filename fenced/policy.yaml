# Refuses the late writes of a former leader that does not compare epochs itself: one that runs an earlier version of package fenced,
# or one that may neither get nor patch an object. Other clients need no policy. The documentation of the package says more.
#
# UPDATE, including PATCH and apply: refused if it lowers the epoch, unless the annotation that ends in "-by" records the lower epoch.
#        Those leaders never write such a record, while a copy, a rollback or a restore brings one along. Anybody may remove the epoch.
# CREATE and UPDATE: the epoch, if there is one, must be a number.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: epoch.redlock.ndyakov.github.io
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: ["*"]
        apiVersions: ["*"]
        resources: ["*", "*/status"]
        operations: ["CREATE", "UPDATE"]
  variables:
    - name: epoch
      expression: object.?metadata.?annotations[?'redlock.ndyakov.github.io/epoch'].orValue('')
    - name: stored
      expression: >-
        request.operation == 'CREATE' ? '' : oldObject.?metadata.?annotations[?'redlock.ndyakov.github.io/epoch'].orValue('')
    # Redis counts to 2^63-1. Strings of the same length compare like their numbers.
    - name: valid
      expression: >-
        variables.epoch.matches('^[1-9][0-9]{0,18}$') &&
        (size(variables.epoch) < 19 || variables.epoch <= '9223372036854775807')
    # An invalid epoch that was stored before this policy can be corrected.
    - name: comparable
      expression: >-
        variables.stored.matches('^[1-9][0-9]{0,18}$') &&
        (size(variables.stored) < 19 || variables.stored <= '9223372036854775807')
    - name: election
      expression: object.?metadata.?annotations[?'redlock.ndyakov.github.io/epoch-of'].orValue('')
    - name: recorded
      expression: >-
        object.?metadata.?annotations[?'redlock.ndyakov.github.io/epoch-by'].orValue('').contains(
        '"' + variables.election + '":"' + variables.epoch + '"')
  validations:
    - expression: variables.epoch == '' || variables.valid
      reason: Forbidden
      message: the annotation redlock.ndyakov.github.io/epoch is not an epoch # if its value does not fit into a message
      messageExpression: "'the annotation redlock.ndyakov.github.io/epoch is ' + variables.epoch + ': not an epoch'"
    - expression: "!variables.valid || !variables.comparable || uint(variables.epoch) >= uint(variables.stored) || variables.recorded"
      reason: Forbidden
      messageExpression: "'epoch ' + variables.epoch + ' is stale: epoch ' + variables.stored + ' has written'"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: epoch.redlock.ndyakov.github.io
spec:
  policyName: epoch.redlock.ndyakov.github.io
  validationActions: [Deny]

# Refuses writes of a former leader: their epoch is lower than that of the stored object.
# The package fenced stamps objects with epochs. Its documentation says what is fenced.
#
# UPDATE, including PATCH and apply: refused if it lowers or removes the epoch, or if the epoch is not a number.
#        This applies to all users. kubectl edit, label and apply keep the annotation, and are accepted. kubectl replace may
#        remove it, and kubectl rollout undo restores that of the old revision: such writes are refused.
# CREATE: the epoch, if there is one, must be a number.
# Objects without the annotation are not affected.
#
# To reset an object whose epoch is 57, remove the epoch and name it in one write:
#   kubectl annotate --overwrite KIND NAME redlock.ndyakov.github.io/epoch- redlock.ndyakov.github.io/epoch-of=reset-57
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
  validations:
    - expression: >-
        variables.epoch != '' || !variables.comparable ||
        object.?metadata.?annotations[?'redlock.ndyakov.github.io/epoch-of'].orValue('') == 'reset-' + variables.stored
      reason: Forbidden
      message: the annotation redlock.ndyakov.github.io/epoch must not be removed
    - expression: variables.epoch == '' || variables.valid
      reason: Forbidden
      message: the annotation redlock.ndyakov.github.io/epoch is not an epoch # if its value does not fit into a message
      messageExpression: "'the annotation redlock.ndyakov.github.io/epoch is ' + variables.epoch + ': not an epoch'"
    - expression: "!variables.valid || !variables.comparable || uint(variables.epoch) >= uint(variables.stored)"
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

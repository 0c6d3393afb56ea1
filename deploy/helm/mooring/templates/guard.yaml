{{- if not (include "mooring.before" (list . "1.30")) }}
{{- /* An old API server has dropped the rules from its CRDs, and the controller is about to stop enforcing them. */}}
{{- with lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" "mooringconfigs.mooring.dev" }}
{{- if not (contains "x-kubernetes-validations" (toJson .spec)) }}
{{- fail "the installed CRDs have no validation rules: run `kubectl apply -k deploy/crds` first" }}
{{- end }}
{{- end }}
# Roles cannot tell the fields of an object apart. Who may change experiments, to abort them,
# may not have one begin: to take `suspend` away is to break something.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mooring-experiments
  labels:
    app.kubernetes.io/part-of: mooring
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [mooring.dev]
      apiVersions: [v1alpha1]
      resources: [chaosexperiments]
      operations: [UPDATE]
  validations:
  - expression: >-
      !(has(oldObject.spec.suspend) && oldObject.spec.suspend)
      || has(object.spec.suspend) && object.spec.suspend
      || authorizer.group('mooring.dev').resource('chaosexperiments').namespace(object.metadata.namespace).check('create').allowed()
    message: removing spec.suspend starts the experiment, so it requires permission to create chaosexperiments in this namespace
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mooring-experiments
  labels:
    app.kubernetes.io/part-of: mooring
spec:
  policyName: mooring-experiments
  validationActions: [Deny]
---
# What belongs to a schedule or a workflow bears its names: who asked for it, and who said yes. Only
# who may write these himself, as the controller may, can say that something belongs there.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mooring-owners
  labels:
    app.kubernetes.io/part-of: mooring
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [mooring.dev]
      apiVersions: [v1alpha1]
      resources: [chaosexperiments, chaosworkflows]
      operations: [CREATE, UPDATE]
  validations:
  - expression: >-
      !has(object.metadata.ownerReferences)
      || object.metadata.ownerReferences.all(o, !(o.kind in ['ChaosSchedule', 'ChaosWorkflow'])
      || request.operation == 'UPDATE' && has(oldObject.metadata.ownerReferences)
      && oldObject.metadata.ownerReferences.exists(was, was.kind == o.kind && was.uid == o.uid))
      || authorizer.group('mooring.dev').resource('chaosexperiments').subresource('status').namespace(object.metadata.namespace).check('patch').allowed()
    message: only the controller can set a ChaosSchedule or ChaosWorkflow as the owner; remove it from metadata.ownerReferences
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mooring-owners
  labels:
    app.kubernetes.io/part-of: mooring
spec:
  policyName: mooring-owners
  validationActions: [Deny]
---
# A resize that a DatabasePolicy controls counts as automatic, and automatic growth needs no approval.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mooring-resizes
  labels:
    app.kubernetes.io/part-of: mooring
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [mooring.dev]
      apiVersions: [v1alpha1]
      resources: [instanceresizes]
      operations: [CREATE, UPDATE]
  validations:
  - expression: >-
      !has(object.metadata.ownerReferences)
      || object.metadata.ownerReferences.all(o, !(o.kind == 'DatabasePolicy' && has(o.controller) && o.controller)
      || request.operation == 'UPDATE' && has(oldObject.metadata.ownerReferences)
      && oldObject.metadata.ownerReferences.exists(was, was.kind == o.kind && was.uid == o.uid && has(was.controller) && was.controller))
      || authorizer.group('mooring.dev').resource('instanceresizes').subresource('status').namespace(object.metadata.namespace).check('patch').allowed()
    message: only the controller can mark a resize as automatic; remove the DatabasePolicy from metadata.ownerReferences
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mooring-resizes
  labels:
    app.kubernetes.io/part-of: mooring
spec:
  policyName: mooring-resizes
  validationActions: [Deny]
---
# Within a policy's limits the controller does for people what they may not do themselves. Two things are
# left out: it deletes pods only for who may delete them, and says where pods of another namespace are
# only to who may list them.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mooring-faults
  labels:
    app.kubernetes.io/part-of: mooring
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [mooring.dev]
      apiVersions: [v1alpha1]
      resources: [chaosexperiments]
      operations: [CREATE]
  validations:
  - expression: >-
      !has(object.spec.fault.podKill)
      || authorizer.group('').resource('pods').namespace(object.metadata.namespace).check('delete').allowed()
      || authorizer.group('mooring.dev').resource('chaosexperiments').subresource('status').namespace(object.metadata.namespace).check('patch').allowed()
    message: podKill requires permission to delete pods in this namespace
    reason: Forbidden
  - expression: >-
      dyn(object).spec.fault.all(f, !has(dyn(object).spec.fault[f].peerNamespace)
      || dyn(object).spec.fault[f].peerNamespace == object.metadata.namespace
      || authorizer.group('').resource('pods').namespace(dyn(object).spec.fault[f].peerNamespace).check('list').allowed())
    message: peerNamespace requires permission to list pods in that namespace, because the experiment reveals their addresses
    reason: Forbidden
  - expression: >-
      !has(object.spec.canary)
      || authorizer.group('').resource('secrets').namespace(object.metadata.namespace).name(object.spec.canary.secretRef.name).check('get').allowed()
      || authorizer.group('mooring.dev').resource('chaosexperiments').subresource('status').namespace(object.metadata.namespace).check('patch').allowed()
    message: a canary requires permission to get its Secret, because it sends the login to a Service that you choose
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mooring-faults
  labels:
    app.kubernetes.io/part-of: mooring
spec:
  policyName: mooring-faults
  validationActions: [Deny]
---
# A schedule or a workflow has the controller create experiments: it takes the same rights as to create
# them oneself. Whoever may change one may always have it do less.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mooring-drills
  labels:
    app.kubernetes.io/part-of: mooring
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [mooring.dev]
      apiVersions: [v1alpha1]
      resources: [chaosschedules, chaosworkflows]
      operations: [CREATE, UPDATE]
  matchConditions:
  - name: does-more
    expression: >-
      request.operation == 'CREATE' || object.spec != oldObject.spec
      && !(has(object.spec.suspend) && object.spec.suspend)
      && !(has(object.spec.abort) && object.spec.abort)
  validations:
  - expression: >-
      authorizer.group('mooring.dev').resource('chaosexperiments').namespace(object.metadata.namespace).check('create').allowed()
      || request.operation == 'UPDATE' && has(dyn(object).spec.steps)
      && authorizer.group('mooring.dev').resource('chaosworkflows').namespace(object.metadata.namespace).check('approve').allowed()
    message: schedules and workflows create experiments, so they require permission to create chaosexperiments in this namespace
    reason: Forbidden
  - expression: >-
      !(has(dyn(object).spec.experiment) && has(dyn(object).spec.experiment.fault.podKill))
      || authorizer.group('').resource('pods').namespace(object.metadata.namespace).check('delete').allowed()
    message: podKill requires permission to delete pods in this namespace
    reason: Forbidden
  - expression: >-
      !has(dyn(object).spec.experiment)
      || dyn(object).spec.experiment.fault.all(f, !has(dyn(object).spec.experiment.fault[f].peerNamespace)
      || dyn(object).spec.experiment.fault[f].peerNamespace == object.metadata.namespace
      || authorizer.group('').resource('pods').namespace(dyn(object).spec.experiment.fault[f].peerNamespace).check('list').allowed())
    message: peerNamespace requires permission to list pods in that namespace, because the experiment reveals their addresses
    reason: Forbidden
  - expression: >-
      [has(dyn(object).spec.workflow) ? dyn(object).spec.workflow : dyn(object).spec].all(w,
      !(has(w.rights) && has(w.rights.deletePods) && w.rights.deletePods)
      || authorizer.group('').resource('pods').namespace(object.metadata.namespace).check('delete').allowed())
    message: rights.deletePods requires permission to delete pods in this namespace
    reason: Forbidden
  - expression: >-
      [has(dyn(object).spec.workflow) ? dyn(object).spec.workflow : dyn(object).spec].all(w,
      !(has(w.rights) && has(w.rights.listPodsIn))
      || w.rights.listPodsIn.all(n, authorizer.group('').resource('pods').namespace(n).check('list').allowed()))
    message: rights.listPodsIn requires permission to list pods in each listed namespace
    reason: Forbidden
  - expression: >-
      !(has(dyn(object).spec.experiment) && has(dyn(object).spec.experiment.canary))
      || authorizer.group('').resource('secrets').namespace(object.metadata.namespace).name(dyn(object).spec.experiment.canary.secretRef.name).check('get').allowed()
    message: a canary requires permission to get its Secret, because it sends the login to a Service that you choose
    reason: Forbidden
  - expression: >-
      [has(dyn(object).spec.workflow) ? dyn(object).spec.workflow : dyn(object).spec].all(w,
      !(has(w.rights) && has(w.rights.getSecrets))
      || w.rights.getSecrets.all(n, authorizer.group('').resource('secrets').namespace(object.metadata.namespace).name(n).check('get').allowed()))
    message: rights.getSecrets requires permission to get each listed Secret
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mooring-drills
  labels:
    app.kubernetes.io/part-of: mooring
spec:
  policyName: mooring-drills
  validationActions: [Deny]
---
# An approver must not widen the work and then approve it alone.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mooring-approvers
  labels:
    app.kubernetes.io/part-of: mooring
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [mooring.dev]
      apiVersions: [v1alpha1]
      resources: [instanceresizes, chaosworkflows]
      operations: [UPDATE]
  validations:
  - expression: >-
      [[dyn(oldObject).spec, dyn(object).spec].map(s, has(s.ignoreWindows) && s.ignoreWindows
      || has(s.onFailure) && s.onFailure == 'Continue')].all(wide, wide[0] || !wide[1])
      || authorizer.group('mooring.dev').resource(request.resource.resource).namespace(object.metadata.namespace).check('create').allowed()
    message: setting ignoreWindows or onFailure widens the request, so it requires permission to create this kind of object
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mooring-approvers
  labels:
    app.kubernetes.io/part-of: mooring
spec:
  policyName: mooring-approvers
  validationActions: [Deny]
---
# A request can write no name but that of its own user, and the creator never changes. No name is required, so halting
# and aborting work without the webhook that adds them.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mooring-users
  labels:
    app.kubernetes.io/part-of: mooring
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [mooring.dev]
      apiVersions: [v1alpha1]
      resources: [chaosexperiments, chaosworkflows, chaosschedules, instanceresizes, databasepolicies, nodepools, mooringconfigs]
      operations: [CREATE, UPDATE]
  validations:
  - expression: >-
      !has(object.metadata.annotations)
      || object.metadata.annotations.all(k, !k.startsWith('users.mooring.dev/')
      || request.operation == 'UPDATE' && has(oldObject.metadata.annotations) && k in oldObject.metadata.annotations
      && oldObject.metadata.annotations[k] == object.metadata.annotations[k]
      || k == 'users.mooring.dev/groups' && has(request.userInfo.groups)
      && object.metadata.annotations[k] == request.userInfo.username + '\n' + request.userInfo.groups.join('\n')
      || object.metadata.annotations[k] == request.userInfo.username
      && (request.operation == 'CREATE' || k != 'users.mooring.dev/created'))
    message: the annotations users.mooring.dev/* cannot name another user or change the creator; remove them from the request
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mooring-users
  labels:
    app.kubernetes.io/part-of: mooring
spec:
  policyName: mooring-users
  validationActions: [Deny]
{{- end }}
{{- if .Values.agent.nodeFaults }}
{{- range (lookup "v1" "Node" "" "").items }}
{{- if hasPrefix "Talos" (dig "status" "nodeInfo" "osImage" "" .) }}
{{- fail (printf "node %s runs Talos, which forbids the capability SYS_BOOT: leave agent.nodeFaults empty" .metadata.name) }}
{{- end }}
{{- end }}
{{- end }}

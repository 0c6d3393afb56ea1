# Roles for people. Bind them in the namespace whose databases are meant, with a
# RoleBinding. Only reading is aggregated into a role that people have already:
# whoever may edit Deployments may not, for that, break or resize a database.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mooring-view
  labels:
    app.kubernetes.io/part-of: mooring
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
- apiGroups: [mooring.dev]
  resources: [databasepolicies, databasesizes, instanceresizes, chaosexperiments, chaosschedules, chaosworkflows, chaostemplates, mooringconfigs, nodepools]
  verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mooring-operator
  labels:
    app.kubernetes.io/part-of: mooring
rules:
# Policies say what may be done to a database, experiments included. A template breaks
# nothing until somebody who may create experiments makes one of it.
- apiGroups: [mooring.dev]
  resources: [databasepolicies, instanceresizes, chaostemplates]
  verbs: [get, list, watch, create, update, patch, delete]
# Stored sizes outlive their policy.
- apiGroups: [mooring.dev]
  resources: [databasesizes]
  verbs: [get, list, watch, delete]
# An operator sees and ends what others broke, and breaks nothing: abort is an
# update, and what else is in the spec cannot be changed, or has none begin (guard.yaml).
- apiGroups: [mooring.dev]
  resources: [chaosexperiments]
  verbs: [get, list, watch, update, patch, delete]
# Of a schedule all can be changed, also what it breaks, and to approve a step of a
# workflow is to break something: they can only be taken away, which ends what they run.
- apiGroups: [mooring.dev]
  resources: [chaosschedules, chaosworkflows]
  verbs: [get, list, watch, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mooring-chaos
  labels:
    app.kubernetes.io/part-of: mooring
rules:
# Experiments, within what the policies allow; the policies themselves not.
- apiGroups: [mooring.dev]
  resources: [chaosexperiments, chaosschedules, chaosworkflows]
  verbs: [get, list, watch, create, update, patch, delete]
- apiGroups: [mooring.dev]
  resources: [databasepolicies, instanceresizes, chaostemplates]
  verbs: [get, list, watch]
---
# Requests resizes within what the policies allow. mooring-chaos is the same for drills.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mooring-requester
  labels:
    app.kubernetes.io/part-of: mooring
rules:
- apiGroups: [mooring.dev]
  resources: [instanceresizes]
  verbs: [get, list, watch, create, update, patch, delete]
- apiGroups: [mooring.dev]
  resources: [databasepolicies, chaosexperiments]
  verbs: [get, list, watch]
---
# Approves, suspends and aborts what others have requested. guard.yaml checks the verb approve.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mooring-approver
  labels:
    app.kubernetes.io/part-of: mooring
rules:
- apiGroups: [mooring.dev]
  resources: [instanceresizes, chaosworkflows]
  verbs: [get, list, watch, update, patch]
- apiGroups: [mooring.dev]
  resources: [chaosworkflows]
  verbs: [approve]
- apiGroups: [mooring.dev]
  resources: [databasepolicies, chaosexperiments, chaosschedules, chaostemplates]
  verbs: [get, list, watch]
---
# For `kubectl mooring top`, `sessions`, `diagnose` and `inspect`. It reveals the
# statements, users and clients of the databases in the namespace where it is bound.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mooring-diagnose
  labels:
    app.kubernetes.io/part-of: mooring
rules:
- apiGroups: [mooring.dev]
  resources: [diagnosticqueries]
  verbs: [create, get, delete]
# The names of the instances, and access to the web UI.
- apiGroups: [mooring.dev]
  resources: [databasepolicies]
  verbs: [get, list]
---
# How full the nodes may become: bind it with a ClusterRoleBinding to those who plan them.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mooring-capacity
  labels:
    app.kubernetes.io/part-of: mooring
rules:
- apiGroups: [mooring.dev]
  resources: [nodepools]
  verbs: [get, list, watch, create, update, patch, delete]
---
# The kill switch and the limits of the whole cluster: bind it with a ClusterRoleBinding
# to those on call.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mooring-halt
  labels:
    app.kubernetes.io/part-of: mooring
rules:
- apiGroups: [mooring.dev]
  resources: [mooringconfigs]
  verbs: [get, list, watch, create, update, patch]
---
# For `kubectl mooring status` and `kubectl mooring doctor`: bind it in
# mooring-system.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mooring-doctor
  labels:
    app.kubernetes.io/part-of: mooring
rules:
# The agents and controllers, and where they run.
- apiGroups: [""]
  resources: [pods]
  verbs: [get, list]
# Their metrics, which the controller relays. pods/proxy would reach every port of a node.
- apiGroups: [mooring.dev]
  resources: [diagnosticqueries]
  verbs: [create, get, delete]
# How many agents there should be.
- apiGroups: [apps]
  resources: [daemonsets]
  verbs: [get, list]
# Who leads.
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [get]

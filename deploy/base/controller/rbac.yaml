apiVersion: v1
kind: ServiceAccount
metadata:
  name: mooring-controller
  namespace: mooring-system
  labels:
    app.kubernetes.io/name: mooring-controller
    app.kubernetes.io/part-of: mooring
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mooring-controller
  labels:
    app.kubernetes.io/name: mooring-controller
    app.kubernetes.io/part-of: mooring
rules:
# What people ask for.
- apiGroups: [mooring.dev]
  resources: [databasepolicies, instanceresizes, chaosexperiments, chaosschedules, chaosworkflows, mooringconfigs, nodepools]
  verbs: [get, list, watch]
# What came of it.
- apiGroups: [mooring.dev]
  resources: [databasepolicies/status, instanceresizes/status, chaosexperiments/status, chaosschedules/status, chaosworkflows/status, mooringconfigs/status, nodepools/status]
  verbs: [patch]
# Requests of kubectl mooring for live data.
- apiGroups: [mooring.dev]
  resources: [diagnosticqueries]
  verbs: [get, watch, delete]
- apiGroups: [mooring.dev]
  resources: [diagnosticqueries/status]
  verbs: [patch]
# When a namespace was created: it must not inherit the history of a deleted one.
- apiGroups: [""]
  resources: [namespaces]
  verbs: [get]
# Which nodes belong to a pool.
- apiGroups: [""]
  resources: [nodes]
  verbs: [get, list, watch]
# Where pods and their volumes fit: for kubectl mooring capacity, the nodes that messages suggest, and volume expansion.
- apiGroups: [""]
  resources: [namespaces, persistentvolumeclaims, persistentvolumes]
  verbs: [list]
- apiGroups: [storage.k8s.io]
  resources: [storageclasses, csidrivers, csinodes, csistoragecapacities]
  verbs: [list]
# What the experiments of workflows are made of.
- apiGroups: [mooring.dev]
  resources: [chaostemplates]
  verbs: [get]
# The finalizer that keeps a deleted experiment until its fault has ended; and the
# experiments of schedules and workflows; those of schedules are deleted when there are too many.
- apiGroups: [mooring.dev]
  resources: [chaosexperiments]
  verbs: [patch, create, delete]
# The kill switch aborts workflows; schedules have theirs created, and deleted when there are too many.
- apiGroups: [mooring.dev]
  resources: [chaosworkflows]
  verbs: [patch, create, delete]
# The same, where OwnerReferencesPermissionEnforcement is switched on.
- apiGroups: [mooring.dev]
  resources: [chaosexperiments/finalizers, chaosschedules/finalizers, chaosworkflows/finalizers]
  verbs: [update]
# For policies that autoscale, or reapply sizes to recreated pods.
- apiGroups: [mooring.dev]
  resources: [instanceresizes]
  verbs: [create, delete]
- apiGroups: [mooring.dev]
  resources: [databasesizes]
  verbs: [get, create, update, delete]
# Autoscaling aborts its own decreases.
- apiGroups: [mooring.dev]
  resources: [instanceresizes]
  verbs: [patch]
# No resize changes what a VPA controls. A VPA can target the owner of a StatefulSet.
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [get]
- apiGroups: [autoscaling.k8s.io]
  resources: [verticalpodautoscalers]
  verbs: [list]
# Faults and decreases wait for the operators' rollouts.
- apiGroups: [postgresql.cnpg.io, apps.kubeblocks.io]
  resources: [clusters]
  verbs: [get]
- apiGroups: [acid.zalan.do, pingcap.com, oceanbase.oceanbase.com]
  resources: [postgresqls, tidbclusters, obclusters]
  verbs: [get]
# They also wait for the operators' backups, and kubectl mooring inspect --audit checks their age and result.
- apiGroups: [postgresql.cnpg.io, k8s.mariadb.com, dataprotection.kubeblocks.io, pingcap.com, br.pingcap.com]
  resources: [backups]
  verbs: [list]
- apiGroups: [k8s.mariadb.com, mysql.oracle.com, planetscale.com]
  resources: [physicalbackups, mysqlbackups, vitessbackups]
  verbs: [list]
# What the backup profiles of an InnoDBCluster leave out.
- apiGroups: [mysql.oracle.com]
  resources: [innodbclusters]
  verbs: [list]
- apiGroups: [pgv2.percona.com, pxc.percona.com, ps.percona.com, psmdb.percona.com]
  resources: [perconapgbackups, perconaxtradbclusterbackups, perconaservermysqlbackups, perconaservermongodbbackups]
  verbs: [list]
# Which pods a policy matches and where they are; which agents there are.
- apiGroups: [""]
  resources: [pods]
  verbs: [get, list, watch]
# To report CRDs that are older than the controller. Optional.
- apiGroups: [apiextensions.k8s.io]
  resources: [customresourcedefinitions]
  resourceNames:
  - chaosexperiments.mooring.dev
  - chaosschedules.mooring.dev
  - chaostemplates.mooring.dev
  - chaosworkflows.mooring.dev
  - databasepolicies.mooring.dev
  - databasesizes.mooring.dev
  - diagnosticqueries.mooring.dev
  - instanceresizes.mooring.dev
  - mooringconfigs.mooring.dev
  - nodepools.mooring.dev
  verbs: [get]
# To warn when a fault would violate one. Optional.
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [list]
# Whether clients can reach a database, and whom a network fault means by peerService.
- apiGroups: [""]
  resources: [services]
  verbs: [get, list, watch]
# Where a Service without a selector leads. Endpoints are read before Kubernetes 1.21.
- apiGroups: [discovery.k8s.io]
  resources: [endpointslices]
  verbs: [list]
- apiGroups: [""]
  resources: [endpoints]
  verbs: [list]
# Limits are changed through a pod's kubelet. The only change to a pod; it reaches
# pods of every namespace, since databases do.
- apiGroups: [""]
  resources: [pods/resize]
  verbs: [patch]
# The API server cannot enforce these for limits that an agent writes, so the controller does.
- apiGroups: [""]
  resources: [resourcequotas, limitranges]
  verbs: [list]
# The reports of experiments. The controller reads no ConfigMap, and changes none.
- apiGroups: [""]
  resources: [configmaps]
  verbs: [create]
# One event for each turn that an experiment or a resize takes.
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: mooring-controller
  labels:
    app.kubernetes.io/name: mooring-controller
    app.kubernetes.io/part-of: mooring
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mooring-controller
subjects:
- kind: ServiceAccount
  name: mooring-controller
  namespace: mooring-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: mooring-controller
  namespace: mooring-system
  labels:
    app.kubernetes.io/name: mooring-controller
    app.kubernetes.io/part-of: mooring
rules:
# One of the replicas leads; how often that changed fences the others off. A name
# cannot be given for create.
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [create]
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [mooring-controller]
  verbs: [get, update]
# The daily trends of the shards.
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [
    mooring-trends-00, mooring-trends-01, mooring-trends-02, mooring-trends-03, mooring-trends-04, mooring-trends-05,
    mooring-trends-06, mooring-trends-07, mooring-trends-08, mooring-trends-09, mooring-trends-10, mooring-trends-11,
    mooring-trends-12, mooring-trends-13, mooring-trends-14, mooring-trends-15, mooring-trends-16, mooring-trends-17,
    mooring-trends-18, mooring-trends-19, mooring-trends-20, mooring-trends-21, mooring-trends-22, mooring-trends-23,
    mooring-trends-24, mooring-trends-25, mooring-trends-26, mooring-trends-27, mooring-trends-28, mooring-trends-29,
    mooring-trends-30, mooring-trends-31, mooring-trends-32, mooring-trends-33, mooring-trends-34, mooring-trends-35,
    mooring-trends-36, mooring-trends-37, mooring-trends-38, mooring-trends-39, mooring-trends-40, mooring-trends-41,
    mooring-trends-42, mooring-trends-43, mooring-trends-44, mooring-trends-45, mooring-trends-46, mooring-trends-47,
    mooring-trends-48, mooring-trends-49, mooring-trends-50, mooring-trends-51, mooring-trends-52, mooring-trends-53,
    mooring-trends-54, mooring-trends-55, mooring-trends-56, mooring-trends-57, mooring-trends-58, mooring-trends-59,
    mooring-trends-60, mooring-trends-61, mooring-trends-62, mooring-trends-63, mooring-trends-64, mooring-trends-65,
    mooring-trends-66, mooring-trends-67, mooring-trends-68, mooring-trends-69, mooring-trends-70, mooring-trends-71,
    mooring-trends-72, mooring-trends-73, mooring-trends-74, mooring-trends-75, mooring-trends-76, mooring-trends-77,
    mooring-trends-78, mooring-trends-79, mooring-trends-80, mooring-trends-81, mooring-trends-82, mooring-trends-83,
    mooring-trends-84, mooring-trends-85, mooring-trends-86, mooring-trends-87, mooring-trends-88, mooring-trends-89,
    mooring-trends-90, mooring-trends-91, mooring-trends-92, mooring-trends-93, mooring-trends-94, mooring-trends-95,
    mooring-trends-96, mooring-trends-97, mooring-trends-98, mooring-trends-99, mooring-trends-100, mooring-trends-101,
    mooring-trends-102, mooring-trends-103, mooring-trends-104, mooring-trends-105, mooring-trends-106, mooring-trends-107,
    mooring-trends-108, mooring-trends-109, mooring-trends-110, mooring-trends-111, mooring-trends-112, mooring-trends-113,
    mooring-trends-114, mooring-trends-115, mooring-trends-116, mooring-trends-117, mooring-trends-118, mooring-trends-119,
    mooring-trends-120, mooring-trends-121, mooring-trends-122, mooring-trends-123, mooring-trends-124, mooring-trends-125,
    mooring-trends-126, mooring-trends-127, mooring-trends-128, mooring-trends-129, mooring-trends-130, mooring-trends-131,
    mooring-trends-132, mooring-trends-133, mooring-trends-134, mooring-trends-135, mooring-trends-136, mooring-trends-137,
    mooring-trends-138, mooring-trends-139, mooring-trends-140, mooring-trends-141, mooring-trends-142, mooring-trends-143,
    mooring-trends-144, mooring-trends-145, mooring-trends-146, mooring-trends-147, mooring-trends-148, mooring-trends-149,
    mooring-trends-150, mooring-trends-151, mooring-trends-152, mooring-trends-153, mooring-trends-154, mooring-trends-155,
    mooring-trends-156, mooring-trends-157, mooring-trends-158, mooring-trends-159, mooring-trends-160, mooring-trends-161,
    mooring-trends-162, mooring-trends-163, mooring-trends-164, mooring-trends-165, mooring-trends-166, mooring-trends-167,
    mooring-trends-168, mooring-trends-169, mooring-trends-170, mooring-trends-171, mooring-trends-172, mooring-trends-173,
    mooring-trends-174, mooring-trends-175, mooring-trends-176, mooring-trends-177, mooring-trends-178, mooring-trends-179,
    mooring-trends-180, mooring-trends-181, mooring-trends-182, mooring-trends-183, mooring-trends-184, mooring-trends-185,
    mooring-trends-186, mooring-trends-187, mooring-trends-188, mooring-trends-189, mooring-trends-190, mooring-trends-191,
    mooring-trends-192, mooring-trends-193, mooring-trends-194, mooring-trends-195, mooring-trends-196, mooring-trends-197,
    mooring-trends-198, mooring-trends-199, mooring-trends-200, mooring-trends-201, mooring-trends-202, mooring-trends-203,
    mooring-trends-204, mooring-trends-205, mooring-trends-206, mooring-trends-207, mooring-trends-208, mooring-trends-209,
    mooring-trends-210, mooring-trends-211, mooring-trends-212, mooring-trends-213, mooring-trends-214, mooring-trends-215,
    mooring-trends-216, mooring-trends-217, mooring-trends-218, mooring-trends-219, mooring-trends-220, mooring-trends-221,
    mooring-trends-222, mooring-trends-223, mooring-trends-224, mooring-trends-225, mooring-trends-226, mooring-trends-227,
    mooring-trends-228, mooring-trends-229, mooring-trends-230, mooring-trends-231, mooring-trends-232, mooring-trends-233,
    mooring-trends-234, mooring-trends-235, mooring-trends-236, mooring-trends-237, mooring-trends-238, mooring-trends-239,
    mooring-trends-240, mooring-trends-241, mooring-trends-242, mooring-trends-243, mooring-trends-244, mooring-trends-245,
    mooring-trends-246, mooring-trends-247, mooring-trends-248, mooring-trends-249, mooring-trends-250, mooring-trends-251,
    mooring-trends-252, mooring-trends-253, mooring-trends-254, mooring-trends-255, mooring-trends-256, mooring-trends-257,
    mooring-trends-258, mooring-trends-259, mooring-trends-260, mooring-trends-261, mooring-trends-262, mooring-trends-263,
    mooring-trends-264, mooring-trends-265, mooring-trends-266, mooring-trends-267, mooring-trends-268, mooring-trends-269,
    mooring-trends-270, mooring-trends-271, mooring-trends-272, mooring-trends-273, mooring-trends-274, mooring-trends-275,
    mooring-trends-276, mooring-trends-277, mooring-trends-278, mooring-trends-279, mooring-trends-280, mooring-trends-281,
    mooring-trends-282, mooring-trends-283, mooring-trends-284, mooring-trends-285, mooring-trends-286, mooring-trends-287,
    mooring-trends-288, mooring-trends-289, mooring-trends-290, mooring-trends-291, mooring-trends-292, mooring-trends-293,
    mooring-trends-294, mooring-trends-295, mooring-trends-296, mooring-trends-297, mooring-trends-298, mooring-trends-299,
    mooring-trends-300, mooring-trends-301, mooring-trends-302, mooring-trends-303, mooring-trends-304, mooring-trends-305,
    mooring-trends-306, mooring-trends-307, mooring-trends-308, mooring-trends-309, mooring-trends-310, mooring-trends-311,
    mooring-trends-312, mooring-trends-313, mooring-trends-314, mooring-trends-315, mooring-trends-316, mooring-trends-317,
    mooring-trends-318, mooring-trends-319, mooring-trends-320, mooring-trends-321, mooring-trends-322, mooring-trends-323,
    mooring-trends-324, mooring-trends-325, mooring-trends-326, mooring-trends-327, mooring-trends-328, mooring-trends-329,
    mooring-trends-330, mooring-trends-331, mooring-trends-332, mooring-trends-333, mooring-trends-334, mooring-trends-335,
    mooring-trends-336, mooring-trends-337, mooring-trends-338, mooring-trends-339, mooring-trends-340, mooring-trends-341,
    mooring-trends-342, mooring-trends-343, mooring-trends-344, mooring-trends-345, mooring-trends-346, mooring-trends-347,
    mooring-trends-348, mooring-trends-349, mooring-trends-350, mooring-trends-351, mooring-trends-352, mooring-trends-353,
    mooring-trends-354, mooring-trends-355, mooring-trends-356, mooring-trends-357, mooring-trends-358, mooring-trends-359,
    mooring-trends-360, mooring-trends-361, mooring-trends-362, mooring-trends-363, mooring-trends-364, mooring-trends-365,
    mooring-trends-366, mooring-trends-367, mooring-trends-368, mooring-trends-369, mooring-trends-370, mooring-trends-371,
    mooring-trends-372, mooring-trends-373, mooring-trends-374, mooring-trends-375, mooring-trends-376, mooring-trends-377,
    mooring-trends-378, mooring-trends-379, mooring-trends-380, mooring-trends-381, mooring-trends-382, mooring-trends-383,
    mooring-trends-384, mooring-trends-385, mooring-trends-386, mooring-trends-387, mooring-trends-388, mooring-trends-389,
    mooring-trends-390, mooring-trends-391, mooring-trends-392, mooring-trends-393, mooring-trends-394, mooring-trends-395,
    mooring-trends-396, mooring-trends-397, mooring-trends-398, mooring-trends-399, mooring-trends-400, mooring-trends-401,
    mooring-trends-402, mooring-trends-403, mooring-trends-404, mooring-trends-405, mooring-trends-406, mooring-trends-407,
    mooring-trends-408, mooring-trends-409, mooring-trends-410, mooring-trends-411, mooring-trends-412, mooring-trends-413,
    mooring-trends-414, mooring-trends-415, mooring-trends-416, mooring-trends-417, mooring-trends-418, mooring-trends-419,
    mooring-trends-420, mooring-trends-421, mooring-trends-422, mooring-trends-423, mooring-trends-424, mooring-trends-425,
    mooring-trends-426, mooring-trends-427, mooring-trends-428, mooring-trends-429, mooring-trends-430, mooring-trends-431,
    mooring-trends-432, mooring-trends-433, mooring-trends-434, mooring-trends-435, mooring-trends-436, mooring-trends-437,
    mooring-trends-438, mooring-trends-439, mooring-trends-440, mooring-trends-441, mooring-trends-442, mooring-trends-443,
    mooring-trends-444, mooring-trends-445, mooring-trends-446, mooring-trends-447, mooring-trends-448, mooring-trends-449,
    mooring-trends-450, mooring-trends-451, mooring-trends-452, mooring-trends-453, mooring-trends-454, mooring-trends-455,
    mooring-trends-456, mooring-trends-457, mooring-trends-458, mooring-trends-459, mooring-trends-460, mooring-trends-461,
    mooring-trends-462, mooring-trends-463, mooring-trends-464, mooring-trends-465, mooring-trends-466, mooring-trends-467,
    mooring-trends-468, mooring-trends-469, mooring-trends-470, mooring-trends-471, mooring-trends-472, mooring-trends-473,
    mooring-trends-474, mooring-trends-475, mooring-trends-476, mooring-trends-477, mooring-trends-478, mooring-trends-479,
    mooring-trends-480, mooring-trends-481, mooring-trends-482, mooring-trends-483, mooring-trends-484, mooring-trends-485,
    mooring-trends-486, mooring-trends-487, mooring-trends-488, mooring-trends-489, mooring-trends-490, mooring-trends-491,
    mooring-trends-492, mooring-trends-493, mooring-trends-494, mooring-trends-495, mooring-trends-496, mooring-trends-497,
    mooring-trends-498, mooring-trends-499, mooring-trends-500, mooring-trends-501, mooring-trends-502, mooring-trends-503,
    mooring-trends-504, mooring-trends-505, mooring-trends-506, mooring-trends-507, mooring-trends-508, mooring-trends-509,
    mooring-trends-510, mooring-trends-511]
  verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: mooring-controller
  namespace: mooring-system
  labels:
    app.kubernetes.io/name: mooring-controller
    app.kubernetes.io/part-of: mooring
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: mooring-controller
subjects:
- kind: ServiceAccount
  name: mooring-controller
  namespace: mooring-system

package query

import "github.com/mooring-dev/mooring/controller/api/v1alpha1"

// The table of queries. Package answers has the handler of each.
var (
	KindTop       = define[PeriodRequest, *Reply](v1alpha1.QueryTop, InNamespace, MayDiagnose)
	KindSessions  = define[Selection, *Reply](v1alpha1.QuerySessions, InNamespace, MayDiagnose)
	KindDiagnose  = define[PeriodRequest, *Reply](v1alpha1.QueryDiagnose, InNamespace, MayDiagnose)
	KindIncidents = define[PeriodRequest, *Reply](v1alpha1.QueryIncidents, InNamespace, MayDiagnose)
	KindPeriod    = define[PeriodRequest, *PodPeriod](v1alpha1.QueryPeriod, InNamespace, MayDiagnose)
	KindDatabase  = define[PeriodRequest, *Database](v1alpha1.QueryDatabase, InNamespace, MayDiagnose)
	KindPlan      = define[PlanRequest, *Reply](v1alpha1.QueryPlan, InNamespace, MayDiagnose)
	KindRecords   = define[RecordsRequest, *Records](v1alpha1.QueryRecords, InNamespace, MayDiagnose)
	KindCompare   = define[CompareRequest, *Comparison](v1alpha1.QueryCompare, InNamespace, MayDiagnose)

	KindInspect   = define[PolicyRequest, *Inspection](v1alpha1.QueryInspect, InNamespace|InFleet, MayDiagnose)
	KindAudit     = define[AuditRequest, *Inspection](v1alpha1.QueryAudit, InNamespace|InFleet, MayDiagnose)
	KindIndexes   = define[AuditRequest, *IndexPlans](v1alpha1.QueryIndexes, InNamespace, MayDiagnose)
	KindLogin     = define[PolicyRequest, *Login](v1alpha1.QueryLogin, InNamespace, MayDiagnose)
	KindTemplates = define[TemplatesRequest, []TemplateCheck](v1alpha1.QueryTemplates, InNamespace, MayDiagnose)

	KindCapacity = define[CapacityRequest, *Capacity](v1alpha1.QueryCapacity, InNamespace|InFleet, MayDiagnose)
	KindFit      = define[FitRequest, *Fit](v1alpha1.QueryFit, InNamespace, MayDiagnose)
	KindLoss     = define[LossRequest, *Losses](v1alpha1.QueryLoss, InNamespace|InFleet, MayDiagnose)
	KindNUMA     = define[NUMARequest, *NUMA](v1alpha1.QueryNUMA, InNamespace|InFleet, MayDiagnose)

	KindFleet   = define[FleetRequest, []InstanceState](v1alpha1.QueryFleet, InNamespace|InFleet, MayView)
	KindNodes   = define[NodesRequest, []NodeState](v1alpha1.QueryNodes, InFleet, MayView)
	KindMetrics = define[MetricsRequest, Metrics](v1alpha1.QueryMetrics, InController, MayDiagnose)
)

package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// GroupName is the API group of all of Mooring's resources.
const GroupName = "mooring.dev"

// GroupVersion returns the group and version of the types here.
func GroupVersion() schema.GroupVersion {
	return schema.GroupVersion{Group: GroupName, Version: "v1alpha1"}
}

// AddToScheme registers the types of this package with s.
func AddToScheme(s *runtime.Scheme) error {
	s.AddKnownTypes(GroupVersion(),
		&DatabasePolicy{}, &DatabasePolicyList{},
		&DatabaseSize{}, &DatabaseSizeList{},
		&InstanceResize{}, &InstanceResizeList{},
		&ChaosExperiment{}, &ChaosExperimentList{},
		&ChaosSchedule{}, &ChaosScheduleList{},
		&MooringConfig{}, &MooringConfigList{}, &NodePool{}, &NodePoolList{},
		&ChaosTemplate{}, &ChaosTemplateList{},
		&ChaosWorkflow{}, &ChaosWorkflowList{},
		&DiagnosticQuery{}, &DiagnosticQueryList{},
	)
	metav1.AddToGroupVersion(s, GroupVersion())
	return nil
}

// MaxTargets bounds every list of instances in a status.
const MaxTargets = 128

// Role is the role of an instance in its database cluster.
//
// +kubebuilder:validation:Enum=primary;replica
type Role string

// Roles of an instance. The empty role is unknown.
const (
	Primary Role = "primary"
	Replica Role = "replica"
)

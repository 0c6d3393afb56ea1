package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// LoadDimension is a property of a session by which load is broken down.
//
// +kubebuilder:validation:Enum=user;database;application;client
type LoadDimension string

// SessionsSpec configures session monitoring.
type SessionsSpec struct {
	// longTransaction is the age at which an open transaction gets a record. 0s disables these records.
	// If it is omitted, it follows the agent's flag, which defaults to 30s.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('0s') && duration(self) <= duration('24h')",message="must be from 0s to 24h"
	LongTransaction *metav1.Duration `json:"longTransaction,omitempty"`
	// loadMetrics lists the dimensions by which load is exported as metrics. Only a scrape with a token has
	// the names or addresses. If it is omitted, it follows the agent's flag.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=4
	LoadMetrics []LoadDimension `json:"loadMetrics,omitempty"`
	// expected enables findings for each login outside its lists, each DROP or TRUNCATE, and each privilege change.
	// Mooring blocks nothing.
	// +optional
	Expected *ExpectedAccess `json:"expected,omitempty"`
}

// ExpectedAccess lists who is expected to log in.
type ExpectedAccess struct {
	// users are the expected login names, including the account of the probe. If empty, any user is expected.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:MaxLength=63
	// +kubebuilder:validation:items:Pattern=`^[^\x00-\x1f]+$`
	Users []string `json:"users,omitempty"`
	// networks are the expected client networks, such as 10.2.0.0/16. If empty, any address is expected. They do not
	// apply to Unix sockets.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:MaxLength=49
	// +kubebuilder:validation:items:Format=cidr
	Networks []string `json:"networks,omitempty"`
}

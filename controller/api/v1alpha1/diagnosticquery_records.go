package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// MaxRecords is the largest RecordSearch.Limit.
const MaxRecords = 2000

// RecordSearch selects the records that match all of its fields.
type RecordSearch struct {
	// kinds match the kind or the class of a record.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MaxLength=32
	Kinds []string `json:"kinds,omitempty"`
	// minMicroseconds is the shortest duration.
	// +optional
	// +kubebuilder:validation:Minimum=0
	MinMicroseconds int64 `json:"minMicroseconds,omitempty"`
	// user is a login or a role.
	// +optional
	// +kubebuilder:validation:MaxLength=256
	User string `json:"user,omitempty"`
	// client is an address, an address with a port, or a network in CIDR notation.
	// +optional
	// +kubebuilder:validation:MaxLength=256
	Client string `json:"client,omitempty"`
	// database is the name of a database in the server, or of a schema in MySQL.
	// +optional
	// +kubebuilder:validation:MaxLength=256
	Database string `json:"database,omitempty"`
	// application is the name that a client has given itself.
	// +optional
	// +kubebuilder:validation:MaxLength=256
	Application string `json:"application,omitempty"`
	// inGroup selects the records of one group, with DIMENSION=KEY for each of its dimensions.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=4
	// +kubebuilder:validation:items:MaxLength=321
	InGroup []string `json:"inGroup,omitempty"`
	// table is a name as in an audit rule.
	// +optional
	// +kubebuilder:validation:MaxLength=256
	Table string `json:"table,omitempty"`
	// error is an error code.
	// +optional
	// +kubebuilder:validation:MaxLength=256
	Error string `json:"error,omitempty"`
	// tags are business tags as NAME=VALUE.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MaxLength=256
	Tags []string `json:"tags,omitempty"`
	// rule is the name of an audit rule, or * for any.
	// +optional
	// +kubebuilder:validation:MaxLength=256
	Rule string `json:"rule,omitempty"`
	// traceID selects the records of one trace, and follows them across gateways and shards.
	// +optional
	// +kubebuilder:validation:MaxLength=256
	TraceID string `json:"traceID,omitempty"`
	// execution selects the record of spec.pod that ended at this time, and follows it likewise.
	// +optional
	Execution *metav1.MicroTime `json:"execution,omitempty"`
	// before omits the records that ended at or after this time.
	// +optional
	Before *metav1.MicroTime `json:"before,omitempty"`
	// cursor selects the next page. It is the value of next in the previous reply.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Cursor string `json:"cursor,omitempty"`
	// uncounted makes a page faster, but its number of matches is then too low.
	// +optional
	Uncounted bool `json:"uncounted,omitempty"`
	// slowest sorts by duration. Otherwise the latest record comes first.
	// +optional
	Slowest bool `json:"slowest,omitempty"`
	// groupBy sums up the records by kind, digest, user, client, database, application, table, error, rule or tag:NAME.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=4
	// +kubebuilder:validation:items:MaxLength=64
	GroupBy []string `json:"groupBy,omitempty"`
	// limit is the number of records or groups. Defaults to 100.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=2000
	Limit int32 `json:"limit,omitempty"`
}

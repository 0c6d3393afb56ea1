package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// ProbeWriteMode specifies whether the probe writes a heartbeat.
//
// +kubebuilder:validation:Enum=Off;Replicated
type ProbeWriteMode string

// Whether a heartbeat is written.
const (
	// ProbeWriteOff writes nothing.
	ProbeWriteOff ProbeWriteMode = "Off"
	// ProbeWriteReplicated updates one replicated row on the primary. With tidb and oceanbase, each
	// server updates its own row.
	ProbeWriteReplicated ProbeWriteMode = "Replicated"
)

// ProbeTLSMode specifies whether a login over TCP uses TLS.
type ProbeTLSMode string

// How a login is protected.
const (
	// ProbeTLSDisable uses the server's Unix socket, or TCP inside the pod, with TLS only if the server requires it.
	ProbeTLSDisable ProbeTLSMode = "Disable"
	// ProbeTLSPrefer is VerifyCA if a CA is known, and otherwise uses TLS if the server offers it. Only the canary supports it.
	ProbeTLSPrefer ProbeTLSMode = "Prefer"
	// ProbeTLSRequire requires TLS and accepts any certificate. Only the canary supports it.
	ProbeTLSRequire ProbeTLSMode = "Require"
	// ProbeTLSVerifyCA requires TLS with a certificate signed by the CA in the Secret.
	ProbeTLSVerifyCA ProbeTLSMode = "VerifyCA"
)

// ActiveProbe configures how agents log in to a database. Results and login failures appear in the metrics and
// in `mooringctl instances`; they trigger no action. Experiments and resizes count a server that does not
// respond as unavailable. They do not start in a database cluster while a server's reported role contradicts
// its pod label.
//
// +kubebuilder:validation:XValidation:rule="has(self.secretRef) != has(self.socketUser)",message="specify exactly one of secretRef and socketUser"
// +kubebuilder:validation:XValidation:rule="!has(self.socketUser) || !has(self.tls) || self.tls != 'VerifyCA'",message="tls cannot be used with socketUser, which connects over the Unix socket"
type ActiveProbe struct {
	// secretRef names a Secret in the policy's namespace with the keys username and password, and ca.crt if tls is
	// VerifyCA. The agent needs a Role that allows it to get this Secret.
	// +optional
	SecretRef *SecretReference `json:"secretRef,omitempty"`
	// socketUser is an account that logs in without a password over the server's Unix socket, using peer
	// authentication. Set it instead of secretRef. It is supported for postgresql, mysql, mariadb and percona. See
	// docs/databases.md for the setup.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[A-Za-z0-9_][-A-Za-z0-9_.]*$`
	SocketUser string `json:"socketUser,omitempty"`
	// read configures the query for role and replication lag.
	// +optional
	// +kubebuilder:default={}
	Read ProbeRead `json:"read,omitempty"`
	// write configures the heartbeat row.
	// +optional
	// +kubebuilder:default={}
	Write ProbeWrite `json:"write,omitempty"`
	// database is the database to log in to. The name can be at most 63 bytes long. Defaults to the engine's
	// default database. For MongoDB, it is the authentication database, admin by default.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[^\x00-\x1f\x7f]*$`
	// +kubebuilder:validation:XValidation:rule="size(bytes(self)) <= 63",message="must be at most 63 bytes long"
	Database string `json:"database,omitempty"`
	// tls specifies whether the login uses TLS. VerifyCA verifies the server's certificate against ca.crt in the
	// Secret.
	// +optional
	// +kubebuilder:validation:Enum=Disable;VerifyCA
	// +kubebuilder:default=Disable
	TLS ProbeTLSMode `json:"tls,omitempty"`
	// plans lets the agent ask the server for the execution plans of its statements, on a second connection. It never
	// executes a statement. It needs the grants in deploy/probes/plans; see docs/plans.md.
	// +optional
	Plans bool `json:"plans,omitempty"`
	// inspect lets the agent read listed settings, accounts and the sizes of tables, on a connection of its own. It
	// reads no password hash and no row. It needs the grants in deploy/probes/inspection; see docs/inspection.md.
	// +optional
	Inspect bool `json:"inspect,omitempty"`
}

// SecretReference refers to a Secret in the same namespace.
type SecretReference struct {
	// name is the name of the Secret.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$`
	Name string `json:"name"`
}

// ProbeRead configures the read-only part of a probe.
type ProbeRead struct {
	// period is the interval between probes, with 10% jitter. After failures, the interval backs off to at most
	// one minute. Experiments and resizes trust a reported role for 30 seconds.
	// +optional
	// +kubebuilder:default="5s"
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s') && duration(self) <= duration('1h')",message="must be from 1s to 1h"
	Period metav1.Duration `json:"period,omitempty"`
}

// ProbeWrite configures the part of a probe that writes.
type ProbeWrite struct {
	// mode is Off or Replicated. Replicated writes a heartbeat row and requires the table mooring.heartbeat; see
	// deploy/probes.
	// +optional
	// +kubebuilder:default=Off
	Mode ProbeWriteMode `json:"mode,omitempty"`
	// period is the interval between heartbeats.
	// +optional
	// +kubebuilder:default="10s"
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('10s') && duration(self) <= duration('1h')",message="must be from 10s to 1h"
	Period metav1.Duration `json:"period,omitempty"`
}

// PolicyProbed is the condition of a DatabasePolicy with a probe. It is false while the active probe
// of an instance is failing, and unknown until every instance has a result.
const PolicyProbed = "Probed"

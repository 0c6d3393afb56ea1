package query

import (
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// Reply answers a query of type Top, Sessions, Diagnose, Incidents or Plan.
type Reply struct {
	Instances []Instance `json:"instances"`
	// MissingNodes could not be asked, so the reply is incomplete.
	MissingNodes []string `json:"missingNodes,omitempty"`
	// Layers compare the gateways and data nodes of each database that has several.
	Layers []Message[*agentpb.Layers] `json:"layers,omitempty"`
	// Databases has every database for Diagnose, and those with several shards for Top. In a large reply to Top, they
	// replace the entries of their members.
	Databases []*Database `json:"databases,omitempty"`
}

// Instance has the data of one database server.
type Instance struct {
	// Name is the pod, with the container if the pod has several servers, or the node if it has left that.
	Name string `json:"name"`
	// Node and State are those of a current member; see v1alpha1.MemberState.
	Node  string `json:"node,omitempty"`
	State string `json:"state,omitempty"`
	// Error is why data is missing.
	Error     string                          `json:"error,omitempty"`
	Diagnosis Message[*agentpb.DiagnoseReply] `json:"diagnosis,omitzero"`
	// Sessions has only the current blockers in the reply to Diagnose.
	Sessions Message[*agentpb.SessionsReply] `json:"sessions,omitzero"`
	// Termination is set in the reply to Diagnose if the container has ended.
	Termination *Termination `json:"termination,omitempty"`
	// Plan is set in the reply to Plan, and to Period with a digest. PeerPlan also needs another shard that has one.
	Plan     Message[*agentpb.QueryPlanReply] `json:"plan,omitzero"`
	PeerPlan *PeerPlan                        `json:"peerPlan,omitempty"`
}

// Message embeds a protobuf message in JSON.
type Message[M proto.Message] struct{ Value M }

// MarshalJSON implements json.Marshaler.
func (m Message[M]) MarshalJSON() ([]byte, error) { return protojson.Marshal(m.Value) }

// UnmarshalJSON implements json.Unmarshaler. It ignores the fields of newer releases.
func (m *Message[M]) UnmarshalJSON(b []byte) error {
	m.Value = m.Value.ProtoReflect().New().Interface().(M)
	return protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(b, m.Value)
}

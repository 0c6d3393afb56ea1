package v1alpha1

import (
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// NetworkTraffic narrows a network fault to some connections; without any of its
// members it is for all. Those with the node itself and with the API server are
// always left alone.
// +kubebuilder:validation:XValidation:rule="[has(self.peers), has(self.peerPods), has(self.peerService), has(self.peerRole), has(self.replication) && self.replication].filter(x, x).size() <= 1",message="peers, peerPods, peerService, peerRole and replication each choose the peers: leave all but one out"
// +kubebuilder:validation:XValidation:rule="!has(self.peerNamespace) || has(self.peerPods) || has(self.peerService)",message="peerNamespace is for peerPods and peerService"
type NetworkTraffic struct {
	// peers are the addresses and networks at the other end, such as 10.1.2.3 or
	// 10.1.0.0/16.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:Pattern=`^[0-9a-fA-F.:]+(/[0-9]{1,3})?$`
	// +kubebuilder:validation:items:MaxLength=49
	Peers []string `json:"peers,omitempty"`
	// peerPods are the pods at the other end, by label, as they are when the fault begins.
	// +optional
	PeerPods *metav1.LabelSelector `json:"peerPods,omitempty"`
	// peerService is a Service: its own addresses, and the pods behind it.
	// +optional
	// +kubebuilder:validation:Pattern=`^[a-z]([-a-z0-9]*[a-z0-9])?$`
	// +kubebuilder:validation:MaxLength=63
	PeerService string `json:"peerService,omitempty"`
	// peerNamespace is where peerPods and peerService are, such as that of the application; the
	// target's own where it is not given.
	// +optional
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	// +kubebuilder:validation:MaxLength=63
	PeerNamespace string `json:"peerNamespace,omitempty"`
	// peerRole are the other instances of the target's database cluster that have this role.
	// +optional
	PeerRole Role `json:"peerRole,omitempty"`
	// replication narrows the fault to what passes between the target and the other
	// instances of its database cluster, as they are when it begins. Only what reaches the target
	// is delayed or narrowed: for a replica that falls behind, that is the target.
	// +optional
	Replication bool `json:"replication,omitempty"`
	// ports are those at either end of a connection.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:Minimum=1
	// +kubebuilder:validation:items:Maximum=65535
	Ports []int32 `json:"ports,omitempty"`
}

// NetworkDelay delays packets to the instance.
type NetworkDelay struct {
	NetworkTraffic `json:",inline"`
	// delay is the time added to every packet, from 1us to 1m.
	// +required
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1us') && duration(self) <= duration('1m')",message="must be from 1us to 1m"
	Delay metav1.Duration `json:"delay"`
	// jitter is how far the delay varies either way, at most the delay itself.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('0s') && duration(self) <= duration('1m')",message="must be from 0s to 1m"
	Jitter *Duration `json:"jitter,omitempty"`
}

// NetworkLoss drops packets to the instance, or from it.
type NetworkLoss struct {
	NetworkTraffic `json:",inline"`
	// percent is the share of packets dropped, such as 10 or "0.5".
	// +required
	// +kubebuilder:validation:XValidation:rule="type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')",message="the exponent must be a whole number below 100"
	Percent resource.Quantity `json:"percent"`
	// direction says which packets are lost: To the instance, From it, or Both; To where it is
	// not given.
	// +optional
	Direction PartitionDirection `json:"direction,omitempty"`
}

// NetworkDuplicate duplicates packets to the instance.
type NetworkDuplicate struct {
	NetworkTraffic `json:",inline"`
	// percent is the share of packets that arrive twice, such as 10 or "0.5".
	// +required
	// +kubebuilder:validation:XValidation:rule="type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')",message="the exponent must be a whole number below 100"
	Percent resource.Quantity `json:"percent"`
}

// NetworkReorder changes the order of packets to the instance.
type NetworkReorder struct {
	NetworkTraffic `json:",inline"`
	// percent is the share of packets that overtake the others, such as 25 or "0.5".
	// +required
	// +kubebuilder:validation:XValidation:rule="type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')",message="the exponent must be a whole number below 100"
	Percent resource.Quantity `json:"percent"`
	// delay is by how much the others are late, from 1us to 1m; 10ms where it is not
	// given.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1us') && duration(self) <= duration('1m')",message="must be from 1us to 1m"
	Delay *Duration `json:"delay,omitempty"`
}

// NetworkCorrupt corrupts packets to the instance.
type NetworkCorrupt struct {
	NetworkTraffic `json:",inline"`
	// percent is the share of packets corrupted, such as 1 or "0.5".
	// +required
	// +kubebuilder:validation:XValidation:rule="type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')",message="the exponent must be a whole number below 100"
	Percent resource.Quantity `json:"percent"`
}

// NetworkBandwidth limits what the instance receives.
type NetworkBandwidth struct {
	NetworkTraffic `json:",inline"`
	// bytesPerSecond is how much arrives at most.
	// +required
	// +kubebuilder:validation:Minimum=1024
	// +kubebuilder:validation:Maximum=107374182400
	BytesPerSecond int64 `json:"bytesPerSecond"`
}

// NetworkImpair disturbs packets to the instance in several ways at once.
// +kubebuilder:validation:XValidation:rule="has(self.delay) || has(self.loss) || has(self.duplicate) || has(self.corrupt) || has(self.bytesPerSecond)",message="give at least one of delay, loss, duplicate, corrupt and bytesPerSecond"
// +kubebuilder:validation:XValidation:rule="has(self.delay) || !has(self.jitter) && !has(self.reorder)",message="jitter and reorder take a delay"
type NetworkImpair struct {
	NetworkTraffic `json:",inline"`
	// delay is the time added to every packet, from 1us to 1m.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1us') && duration(self) <= duration('1m')",message="must be from 1us to 1m"
	Delay *Duration `json:"delay,omitempty"`
	// jitter is how far the delay varies either way, at most the delay itself.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('0s') && duration(self) <= duration('1m')",message="must be from 0s to 1m"
	Jitter *Duration `json:"jitter,omitempty"`
	// loss is the share of packets dropped in percent, such as 1 or "0.5".
	// +optional
	// +kubebuilder:validation:XValidation:rule="type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')",message="the exponent must be a whole number below 100"
	Loss *resource.Quantity `json:"loss,omitempty"`
	// duplicate is the share of packets that arrive twice in percent.
	// +optional
	// +kubebuilder:validation:XValidation:rule="type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')",message="the exponent must be a whole number below 100"
	Duplicate *resource.Quantity `json:"duplicate,omitempty"`
	// corrupt is the share of packets that arrive with one bit changed in percent.
	// +optional
	// +kubebuilder:validation:XValidation:rule="type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')",message="the exponent must be a whole number below 100"
	Corrupt *resource.Quantity `json:"corrupt,omitempty"`
	// reorder is the share of packets that overtake the delayed ones in percent.
	// +optional
	// +kubebuilder:validation:XValidation:rule="type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')",message="the exponent must be a whole number below 100"
	Reorder *resource.Quantity `json:"reorder,omitempty"`
	// bytesPerSecond is how much arrives at most.
	// +optional
	// +kubebuilder:validation:Minimum=1024
	// +kubebuilder:validation:Maximum=107374182400
	BytesPerSecond int64 `json:"bytesPerSecond,omitempty"`
}

// PartitionDirection says which packets are lost.
// +kubebuilder:validation:Enum=Both;To;From
type PartitionDirection string

// Directions, as the instance sees them.
const (
	PartitionBoth PartitionDirection = "Both"
	PartitionTo   PartitionDirection = "To"
	PartitionFrom PartitionDirection = "From"
)

// NetworkPartition separates the instance from its peers.
type NetworkPartition struct {
	NetworkTraffic `json:",inline"`
	// direction says which packets are lost: To the instance, From it, or Both.
	// +optional
	// +kubebuilder:default=Both
	Direction PartitionDirection `json:"direction,omitempty"`
}

// NetworkRefuse refuses new connections to the instance.
type NetworkRefuse struct {
	NetworkTraffic `json:",inline"`
	// percent is the share of new connections refused, such as 50 or "0.5"; all of
	// them when it is not given.
	// +optional
	// +kubebuilder:validation:XValidation:rule="type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')",message="the exponent must be a whole number below 100"
	Percent *resource.Quantity `json:"percent,omitempty"`
}

// NetworkReset resets connections to the instance.
type NetworkReset struct {
	NetworkTraffic `json:",inline"`
	// percent is the share of the instance's packets that become a reset, such as 1
	// or "0.5"; all of them when it is not given.
	// +optional
	// +kubebuilder:validation:XValidation:rule="type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')",message="the exponent must be a whole number below 100"
	Percent *resource.Quantity `json:"percent,omitempty"`
}

// DNSCode is the name of a response code of DNS, or Timeout for no answer at all.
// +kubebuilder:validation:Enum=ServFail;NXDomain;Refused;Timeout
type DNSCode string

// Response codes, and none.
const (
	DNSServFail DNSCode = "ServFail"
	DNSNXDomain DNSCode = "NXDomain"
	DNSRefused  DNSCode = "Refused"
	DNSTimeout  DNSCode = "Timeout"
)

// DNSError fails answers of DNS over UDP, or drops all of them.
type DNSError struct {
	// code is the error that the instance gets.
	// +optional
	// +kubebuilder:default=ServFail
	Code DNSCode `json:"code,omitempty"`
	// servers are the addresses of the name servers whose answers fail; all where it
	// is not given.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:Pattern=`^[0-9a-fA-F.:]+(/[0-9]{1,3})?$`
	// +kubebuilder:validation:items:MaxLength=49
	Servers []string `json:"servers,omitempty"`
}

// DNSWrong has names resolve to a wrong address.
type DNSWrong struct {
	// address is what all names have: one of IPv4 in A records, one of IPv6 in AAAA
	// records.
	// +optional
	// +kubebuilder:default="192.0.2.1"
	// +kubebuilder:validation:Pattern=`^[0-9a-fA-F.:]+$`
	// +kubebuilder:validation:MaxLength=45
	Address string `json:"address,omitempty"`
	// servers are the addresses of the name servers whose answers are wrong; all where
	// it is not given.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:Pattern=`^[0-9a-fA-F.:]+(/[0-9]{1,3})?$`
	// +kubebuilder:validation:items:MaxLength=49
	Servers []string `json:"servers,omitempty"`
}

// DNSDelay has answers of DNS come late.
type DNSDelay struct {
	// delay is the time added to every answer, from 1us to 1m.
	// +required
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1us') && duration(self) <= duration('1m')",message="must be from 1us to 1m"
	Delay metav1.Duration `json:"delay"`
	// servers are the addresses of the name servers whose answers are late; all where it
	// is not given.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:Pattern=`^[0-9a-fA-F.:]+(/[0-9]{1,3})?$`
	// +kubebuilder:validation:items:MaxLength=49
	Servers []string `json:"servers,omitempty"`
}

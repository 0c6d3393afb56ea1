package v1alpha1

import (
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
)

// NetworkTraffic restricts a network fault to selected connections. If no field is set, the fault affects all
// connections. Traffic with the node itself and with the API server is always excluded.
//
// +kubebuilder:validation:XValidation:rule="[has(self.peers), has(self.peerPods), has(self.peerService), has(self.peerRole), has(self.replication) && self.replication].filter(x, x).size() <= 1",message="specify at most one of peers, peerPods, peerService, peerRole and replication"
// +kubebuilder:validation:XValidation:rule="!has(self.peerNamespace) || has(self.peerPods) || has(self.peerService)",message="peerNamespace requires peerPods or peerService"
// +kubebuilder:validation:XValidation:rule="!has(self.otherSites) || !(has(self.peers) || has(self.peerPods) || has(self.peerService) || has(self.peerRole) || has(self.replication) && self.replication)",message="otherSites cannot be combined with peers, peerPods, peerService, peerRole or replication"
type NetworkTraffic struct {
	// peers restricts the fault to traffic with these IP addresses and networks, such as 10.1.2.3 or 10.1.0.0/16.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:Pattern=`^[0-9a-fA-F.:]+(/[0-9]{1,3})?$`
	// +kubebuilder:validation:items:MaxLength=49
	Peers []string `json:"peers,omitempty"`
	// peerPods restricts the fault to traffic with the pods that match this label selector when the fault starts.
	// +optional
	PeerPods *metav1.LabelSelector `json:"peerPods,omitempty"`
	// peerService restricts the fault to traffic with this Service: its own addresses and those of its pods.
	// +optional
	// +kubebuilder:validation:Pattern=`^[a-z]([-a-z0-9]*[a-z0-9])?$`
	// +kubebuilder:validation:MaxLength=63
	PeerService string `json:"peerService,omitempty"`
	// peerNamespace is the namespace of peerPods or peerService. Defaults to the namespace of the target.
	// +optional
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	// +kubebuilder:validation:MaxLength=63
	PeerNamespace string `json:"peerNamespace,omitempty"`
	// peerRole restricts the fault to traffic with the other instances in the target's database cluster that have
	// this role.
	// +optional
	PeerRole Role `json:"peerRole,omitempty"`
	// replication restricts the fault to traffic between the target and the other instances in its database
	// cluster, as resolved when the fault starts. Delays and bandwidth limits apply only to incoming traffic, so
	// target a replica to cause replication lag.
	// +optional
	Replication bool `json:"replication,omitempty"`
	// otherSites restricts the fault to traffic that leaves or enters the site in spec.target.site. All selects every
	// node outside the site, with its pods. Instances selects only the instances of the target's database cluster
	// that run outside the site, so clients are not affected.
	// +optional
	OtherSites SitePeers `json:"otherSites,omitempty"`
	// ports restricts the fault to connections that use one of these ports at either end.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:Minimum=1
	// +kubebuilder:validation:items:Maximum=65535
	Ports []int32 `json:"ports,omitempty"`
}

// NetworkDelay delays packets to or from the instance.
type NetworkDelay struct {
	NetworkTraffic `json:",inline"`
	// delay is the latency added to every packet, from 1us to 1m.
	// +required
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1us') && duration(self) <= duration('1m')",message="must be from 1us to 1m"
	Delay metav1.Duration `json:"delay"`
	// jitter is the maximum random variation of the delay in either direction. It must not exceed the delay.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('0s') && duration(self) <= duration('1m')",message="must be from 0s to 1m"
	Jitter *crdtypes.Duration `json:"jitter,omitempty"`
	// direction selects the packets to delay: To the instance, From the instance, or Both. Defaults to To.
	// +optional
	Direction PartitionDirection `json:"direction,omitempty"`
}

// NetworkLoss drops packets to or from the instance.
type NetworkLoss struct {
	NetworkTraffic `json:",inline"`
	// percent is the percentage of packets to drop, such as 10 or "0.5".
	// +required
	// +kubebuilder:validation:XValidation:rule="type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')",message="the exponent must be a whole number below 100"
	Percent resource.Quantity `json:"percent"`
	// direction selects the packets to drop: To the instance, From the instance, or Both. Defaults to To.
	// +optional
	Direction PartitionDirection `json:"direction,omitempty"`
}

// NetworkDuplicate duplicates packets to the instance.
type NetworkDuplicate struct {
	NetworkTraffic `json:",inline"`
	// percent is the percentage of packets to duplicate, such as 10 or "0.5".
	// +required
	// +kubebuilder:validation:XValidation:rule="type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')",message="the exponent must be a whole number below 100"
	Percent resource.Quantity `json:"percent"`
}

// NetworkReorder changes the order of packets to the instance.
type NetworkReorder struct {
	NetworkTraffic `json:",inline"`
	// percent is the percentage of packets that are delivered ahead of the others, such as 25 or "0.5".
	// +required
	// +kubebuilder:validation:XValidation:rule="type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')",message="the exponent must be a whole number below 100"
	Percent resource.Quantity `json:"percent"`
	// delay is the latency added to the other packets, from 1us to 1m. Defaults to 10ms.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1us') && duration(self) <= duration('1m')",message="must be from 1us to 1m"
	Delay *crdtypes.Duration `json:"delay,omitempty"`
}

// NetworkCorrupt corrupts packets to the instance.
type NetworkCorrupt struct {
	NetworkTraffic `json:",inline"`
	// percent is the percentage of packets to corrupt, such as 1 or "0.5".
	// +required
	// +kubebuilder:validation:XValidation:rule="type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')",message="the exponent must be a whole number below 100"
	Percent resource.Quantity `json:"percent"`
}

// NetworkBandwidth limits the incoming bandwidth of the instance.
type NetworkBandwidth struct {
	NetworkTraffic `json:",inline"`
	// bytesPerSecond is the maximum incoming bandwidth.
	// +required
	// +kubebuilder:validation:Minimum=1024
	// +kubebuilder:validation:Maximum=107374182400
	BytesPerSecond int64 `json:"bytesPerSecond"`
}

// NetworkImpair applies several network faults to incoming packets at the same time.
//
// +kubebuilder:validation:XValidation:rule="has(self.delay) || has(self.loss) || has(self.duplicate) || has(self.corrupt) || has(self.bytesPerSecond)",message="specify at least one of delay, loss, duplicate, corrupt and bytesPerSecond"
// +kubebuilder:validation:XValidation:rule="has(self.delay) || !has(self.jitter) && !has(self.reorder)",message="jitter and reorder require delay"
type NetworkImpair struct {
	NetworkTraffic `json:",inline"`
	// delay is the latency added to every packet, from 1us to 1m.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1us') && duration(self) <= duration('1m')",message="must be from 1us to 1m"
	Delay *crdtypes.Duration `json:"delay,omitempty"`
	// jitter is the maximum random variation of the delay in either direction. It must not exceed the delay.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('0s') && duration(self) <= duration('1m')",message="must be from 0s to 1m"
	Jitter *crdtypes.Duration `json:"jitter,omitempty"`
	// loss is the percentage of packets to drop, such as 1 or "0.5".
	// +optional
	// +kubebuilder:validation:XValidation:rule="type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')",message="the exponent must be a whole number below 100"
	Loss *resource.Quantity `json:"loss,omitempty"`
	// duplicate is the percentage of packets to duplicate.
	// +optional
	// +kubebuilder:validation:XValidation:rule="type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')",message="the exponent must be a whole number below 100"
	Duplicate *resource.Quantity `json:"duplicate,omitempty"`
	// corrupt is the percentage of packets in which one bit is flipped.
	// +optional
	// +kubebuilder:validation:XValidation:rule="type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')",message="the exponent must be a whole number below 100"
	Corrupt *resource.Quantity `json:"corrupt,omitempty"`
	// reorder is the percentage of packets that are delivered ahead of the delayed packets.
	// +optional
	// +kubebuilder:validation:XValidation:rule="type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')",message="the exponent must be a whole number below 100"
	Reorder *resource.Quantity `json:"reorder,omitempty"`
	// bytesPerSecond is the maximum incoming bandwidth.
	// +optional
	// +kubebuilder:validation:Minimum=1024
	// +kubebuilder:validation:Maximum=107374182400
	BytesPerSecond int64 `json:"bytesPerSecond,omitempty"`
}

// PartitionDirection selects the direction in which packets are dropped or delayed.
//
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
	// direction selects the packets to drop: To the instance, From the instance, or Both.
	// +optional
	// +kubebuilder:default=Both
	Direction PartitionDirection `json:"direction,omitempty"`
}

// NetworkRefuse refuses new connections to the instance.
type NetworkRefuse struct {
	NetworkTraffic `json:",inline"`
	// percent is the percentage of new connections to refuse, such as 50 or "0.5". Defaults to 100.
	// +optional
	// +kubebuilder:validation:XValidation:rule="type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')",message="the exponent must be a whole number below 100"
	Percent *resource.Quantity `json:"percent,omitempty"`
}

// NetworkReset resets connections to the instance.
type NetworkReset struct {
	NetworkTraffic `json:",inline"`
	// percent is the percentage of the instance's outgoing packets that are replaced by a TCP reset, such as 1 or
	// "0.5". Defaults to 100.
	// +optional
	// +kubebuilder:validation:XValidation:rule="type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')",message="the exponent must be a whole number below 100"
	Percent *resource.Quantity `json:"percent,omitempty"`
}

// DNSCode is a DNS response code, or Timeout for no response.
//
// +kubebuilder:validation:Enum=ServFail;NXDomain;Refused;Timeout
type DNSCode string

// Values of DNSCode.
const (
	DNSServFail DNSCode = "ServFail"
	DNSNXDomain DNSCode = "NXDomain"
	DNSRefused  DNSCode = "Refused"
	DNSTimeout  DNSCode = "Timeout"
)

// DNSError turns DNS responses over UDP into errors, or drops them.
type DNSError struct {
	// code is the DNS error that the instance receives. Timeout drops the response.
	// +optional
	// +kubebuilder:default=ServFail
	Code DNSCode `json:"code,omitempty"`
	// servers restricts the fault to the name servers with these addresses. Defaults to all name servers.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:Pattern=`^[0-9a-fA-F.:]+(/[0-9]{1,3})?$`
	// +kubebuilder:validation:items:MaxLength=49
	Servers []string `json:"servers,omitempty"`
}

// DNSWrong makes DNS queries resolve to an incorrect address.
type DNSWrong struct {
	// address is returned for every name. An IPv4 address applies to A records, and an IPv6 address to AAAA
	// records.
	// +optional
	// +kubebuilder:default="192.0.2.1"
	// +kubebuilder:validation:Pattern=`^[0-9a-fA-F.:]+$`
	// +kubebuilder:validation:MaxLength=45
	Address string `json:"address,omitempty"`
	// servers restricts the fault to the name servers with these addresses. Defaults to all name servers.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:Pattern=`^[0-9a-fA-F.:]+(/[0-9]{1,3})?$`
	// +kubebuilder:validation:items:MaxLength=49
	Servers []string `json:"servers,omitempty"`
}

// DNSDelay delays DNS responses.
type DNSDelay struct {
	// delay is the latency added to every response, from 1us to 1m.
	// +required
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1us') && duration(self) <= duration('1m')",message="must be from 1us to 1m"
	Delay metav1.Duration `json:"delay"`
	// servers restricts the fault to the name servers with these addresses. Defaults to all name servers.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:Pattern=`^[0-9a-fA-F.:]+(/[0-9]{1,3})?$`
	// +kubebuilder:validation:items:MaxLength=49
	Servers []string `json:"servers,omitempty"`
}

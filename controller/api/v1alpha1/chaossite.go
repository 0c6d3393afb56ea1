package v1alpha1

import "cmp"

// ZoneLabel is the node label that identifies a Site by default.
const ZoneLabel = "topology.kubernetes.io/zone"

// Site is a failure domain, such as a zone: the nodes that have one value of a topology label.
type Site struct {
	// label is the key of the node label.
	// +optional
	// +kubebuilder:default="topology.kubernetes.io/zone"
	// +kubebuilder:validation:MaxLength=317
	// +kubebuilder:validation:Pattern=`^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$`
	Label string `json:"label,omitempty"`
	// value is the value of the label, such as the name of a zone.
	// +required
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$`
	Value string `json:"value"`
}

// Key returns the key of the node label.
func (s Site) Key() string { return cmp.Or(s.Label, ZoneLabel) }

// String returns the site as a label selector.
func (s Site) String() string { return s.Key() + "=" + s.Value }

// SitePeers selects the peers outside the target's site.
//
// +kubebuilder:validation:Enum=All;Instances
type SitePeers string

// Peers outside a site.
const (
	// SitePeersAll is every node outside the site, with its pods.
	SitePeersAll SitePeers = "All"
	// SitePeersInstances is the instances of the target's database cluster that run outside the site.
	SitePeersInstances SitePeers = "Instances"
)

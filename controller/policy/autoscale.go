package policy

import (
	"cmp"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const defaultShrinkAfter = 15 * time.Minute

func autoscaleOf(p *v1alpha1.DatabasePolicy) *agentpb.AutoscalePolicy {
	if p.Spec.Autoscale == nil && p.Spec.Volume == nil {
		return nil
	}
	a := cmp.Or(p.Spec.Autoscale, &v1alpha1.Autoscale{})
	after, _ := a.ShrinkAfter.Or(defaultShrinkAfter) // the CRD rejects invalid values
	return &agentpb.AutoscalePolicy{ShrinkAfter: durationpb.New(after), CacheFollows: a.Cache == v1alpha1.CacheFollow}
}

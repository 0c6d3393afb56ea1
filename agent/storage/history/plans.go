package history

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

const (
	// Plans are in the texts files, so that they are hidden and removed with the texts.
	planPrefix = "plan/"
	// A plan that is still seen is stored again every planInterval. One that is not is stored after planSettled.
	planInterval = time.Hour
	planSettled  = 10 * time.Minute
)

func planKey(p *agentpb.ExecutionPlan) string {
	return fmt.Sprint(planPrefix, p.GetDigest(), "/", p.GetFirstSeen().AsTime().UnixMilli())
}

// addPlans adds those that are due. stored and the result have the time at which each was last seen when it was stored.
func (b batch) addPlans(plans []*agentpb.ExecutionPlan, stored map[string]time.Time, now time.Time) (map[string]time.Time, error) {
	next := map[string]time.Time{}
	for _, p := range plans {
		key := planKey(p)
		seen := p.GetLastSeen().AsTime()
		next[key] = stored[key]
		if lag := seen.Sub(stored[key]); lag >= planInterval || lag > 0 && now.Sub(seen) >= planSettled {
			data, err := proto.Marshal(p)
			if err != nil {
				return nil, err
			}
			b.add(textsFile, seen, records{key: data})
			next[key] = seen
		}
	}
	return next, nil
}

// Plans returns the stored plans of an instance that were seen since NotBefore, oldest first. It ignores the period.
func (a *Archive) Plans(ctx context.Context, q Query) ([]*agentpb.ExecutionPlan, error) {
	if q.NoText {
		return nil, nil
	}

	return fromDisk(ctx, a, a.readers, func() ([]*agentpb.ExecutionPlan, error) {
		byKey := map[string]*agentpb.ExecutionPlan{}
		files, err := listFiles(a.disk.dirOf(q.Key), textsFile)
		for _, f := range files {
			err = cmp.Or(err, a.disk.read(f, func(key, value []byte) error {
				if !bytes.HasPrefix(key, []byte(planPrefix)) || len(byKey) >= maxTexts {
					return nil
				}
				if p := new(agentpb.ExecutionPlan); proto.Unmarshal(value, p) == nil && p.GetLastSeen().AsTime().After(q.NotBefore) {
					byKey[string(key)] = p
				}
				return nil
			}))
		}

		return slices.SortedFunc(maps.Values(byKey), func(x, y *agentpb.ExecutionPlan) int {
			return x.GetFirstSeen().AsTime().Compare(y.GetFirstSeen().AsTime())
		}), err
	})
}

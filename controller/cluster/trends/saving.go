package trends

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// roundBytes ends a round of writes, because etcd keeps each version of a ConfigMap for minutes. The agents keep their
// rows for a week, so the rest can wait.
const roundBytes = 2 << 20

// ErrFull means that some shards were left out of their ConfigMap. It is reported once, and is no reason to write again.
var ErrFull = errors.New("the ConfigMaps of the trends are full")

// contents is the data of one ConfigMap.
type contents struct {
	data map[string][]byte
	// omittedShards and omittedBaselines did not fit.
	omittedShards, omittedBaselines int
}

// A round is one call of save.
type round struct {
	*Store
	shards  map[key]Shard
	keys    [slots][]key
	members [slots][]Baseline
	written int
}

// save writes the ConfigMaps that have changed, and continues where the last call has ended.
func (s *Store) save(ctx context.Context, shards map[key]Shard) error {
	s.baselines.markChanged(&s.unsaved)
	if s.unsaved == [slots]bool{} {
		return nil
	}

	r := &round{Store: s, shards: shards, members: s.baselines.bySlot()}
	for k := range shards {
		slot := slotOf(k)
		r.keys[slot] = append(r.keys[slot], k)
	}

	var failures error
	for range slots {
		if r.written >= roundBytes {
			break
		}

		slot := s.nextSlot
		s.nextSlot = (slot + 1) % slots
		if s.unsaved[slot] {
			failures = errors.Join(failures, r.saveSlot(ctx, slot))
		}
	}
	return failures
}

func (r *round) saveSlot(ctx context.Context, slot int) error {
	bucket := slot % buckets
	if r.layout[bucket] == split {
		return r.saveAlone(ctx, slot)
	}

	if r.layout[bucket] == whole {
		c, err := r.pack(slotsOf(bucket)...)
		if err != nil {
			return err
		}

		if c.omittedShards+c.omittedBaselines == 0 {
			return r.write(ctx, bucket, c, slotsOf(bucket)...)
		}
		r.layout[bucket] = splitting
	}

	// The bucket's own ConfigMap has the data of the others until they are written, so it is the last.
	var full error
	for _, slot := range append(slotsOf(bucket)[1:], bucket) {
		err := r.saveAlone(ctx, slot)
		if err != nil && !errors.Is(err, ErrFull) {
			return errors.Join(full, err)
		}
		full = errors.Join(full, err)
	}

	r.layout[bucket] = split
	return full
}

func (r *round) saveAlone(ctx context.Context, slot int) error {
	c, err := r.pack(slot)
	if err != nil {
		return err
	}

	err = r.write(ctx, slot, c, slot)
	if err != nil {
		return err
	}

	wasFull := r.full[slot]
	r.full[slot] = c.omittedShards > 0
	if wasFull || !r.full[slot] {
		return nil
	}

	return fmt.Errorf("%w: %q has no room for %d of its %d shards, whose trends start again if the leader changes",
		ErrFull, configMapName(slot), c.omittedShards, len(r.keys[slot]))
}

// pack prefers trends to baselines, long trends to short ones, and recent baselines to old ones.
func (r *round) pack(from ...int) (contents, error) {
	var shards []Shard
	var copies []Baseline
	for _, slot := range from {
		copies = append(copies, r.members[slot]...)
		for _, k := range r.keys[slot] {
			shards = append(shards, r.shards[k])
		}
	}

	slices.SortFunc(shards, func(a, b Shard) int {
		return cmp.Or(cmp.Compare(b.newest().Days(), a.newest().Days()), cmp.Compare(a.Key.String(), b.Key.String()))
	})
	slices.SortFunc(copies, func(a, b Baseline) int {
		return cmp.Or(b.Taken.Compare(a.Taken), cmp.Compare(a.Member.Pod, b.Member.Pod))
	})

	trends, storedShards, err := encodeWithin(shards, corev1.MaxSecretSize)
	if err != nil {
		return contents{}, err
	}

	baselines, storedBaselines, err := encodeWithin(copies, corev1.MaxSecretSize-len(trends))
	if err != nil {
		return contents{}, err
	}

	c := contents{
		data:             map[string][]byte{dataKey: trends},
		omittedShards:    len(shards) - storedShards,
		omittedBaselines: len(copies) - storedBaselines,
	}
	if storedBaselines > 0 {
		c.data[baselinesKey] = baselines
	}
	return c, nil
}

// encodeWithin encodes about as much of the start of a list as fits, and returns its length.
func encodeWithin[T any](list []T, room int) ([]byte, int, error) {
	for {
		data, err := encode(list)
		if err != nil || len(data) <= room || len(list) == 0 {
			return data, len(list), err
		}

		list = list[:len(list)*room/len(data)]
	}
}

// write replaces one ConfigMap, and marks the slots that it has as saved.
func (r *round) write(ctx context.Context, number int, c contents, saved ...int) error {
	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()

	stored := r.configMap(number)
	stored.BinaryData = c.data
	r.written += len(c.data[dataKey]) + len(c.data[baselinesKey])

	err := r.Kube.Update(ctx, stored)
	if apierrors.IsNotFound(err) {
		err = r.Kube.Create(ctx, stored)
	}

	if err != nil {
		r.written = roundBytes // the next write would probably fail too
		return fmt.Errorf("write ConfigMap %q: %w", stored.Name, err)
	}

	for _, slot := range saved {
		r.unsaved[slot] = false
	}
	return nil
}

package trends

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

const (
	// Each shard and each baseline has one of the slots. The slots of a bucket share a ConfigMap until that is full, and
	// then have one each. The controller's Role lists all their names, so that it can read no others.
	buckets = 32
	slots   = 16 * buckets

	dataKey = "shards.json.gz"
	// baselinesKey is absent if a ConfigMap has no baselines.
	baselinesKey = "baselines.json.gz"
	// maxDecoded bounds the memory for one ConfigMap.
	maxDecoded = 32 << 20
)

// A layout says where the slots of a bucket are stored.
type layout int

const (
	whole layout = iota
	// splitting means that the ConfigMap of the bucket's first slot still has data of the others.
	splitting
	split
)

// ConfigMapNames returns the names of the ConfigMaps that can store the trends. One exists only once it is needed.
func ConfigMapNames() []string {
	names := make([]string, slots)
	for i := range names {
		names[i] = configMapName(i)
	}

	return names
}

func configMapName(slot int) string {
	return fmt.Sprintf("mooring-trends-%02d", slot)
}

func slotOf(k key) int {
	return int(crc32.ChecksumIEEE([]byte(k.String())) % slots)
}

// slotsOf returns the slots of a bucket. The first has the bucket's number.
func slotsOf(bucket int) (all []int) {
	for slot := bucket; slot < slots; slot += buckets {
		all = append(all, slot)
	}

	return all
}

func (s *Store) configMap(slot int) *corev1.ConfigMap {
	return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{
		Namespace: s.Namespace,
		Name:      configMapName(slot),
		Labels:    map[string]string{"app.kubernetes.io/part-of": "mooring"},
	}}
}

// loaded is what the ConfigMaps have.
type loaded struct {
	shards    map[key]Shard
	baselines map[Member]Baseline
}

// load fails unless it can read all ConfigMaps, because the next save would replace what it has missed.
func (s *Store) load(ctx context.Context) (map[key]Shard, error) {
	all := loaded{shards: map[key]Shard{}, baselines: map[Member]Baseline{}}
	for bucket := range buckets {
		var err error
		s.layout[bucket], err = s.loadBucket(ctx, bucket, all)
		if err != nil {
			return nil, err
		}

		if s.layout[bucket] == splitting {
			s.unsaved[bucket] = true
		}
	}

	s.baselines.reset(all.baselines)
	return all.shards, nil
}

func (s *Store) loadBucket(ctx context.Context, bucket int, into loaded) (layout, error) {
	result := split
	for _, slot := range slotsOf(bucket) {
		stored, err := s.read(ctx, slot)
		if err != nil {
			return whole, err
		}

		// A split starts with the second slot.
		if stored == nil && slot == bucket+buckets {
			return whole, nil
		}

		if stored == nil {
			continue
		}

		shared, err := into.add(stored, slot)
		if err != nil {
			return whole, err
		}

		if shared {
			result = splitting
		}
	}

	return result, nil
}

// read returns nil if the ConfigMap does not exist.
func (s *Store) read(ctx context.Context, slot int) (*corev1.ConfigMap, error) {
	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()

	stored := s.configMap(slot)
	err := s.Kube.Live.Get(ctx, client.ObjectKeyFromObject(stored), stored)
	switch {
	case apierrors.IsNotFound(err):
		return nil, nil
	case apierrors.IsForbidden(err):
		return nil, fmt.Errorf("read ConfigMap %q: %w; check that the roles are from this release", stored.Name, err)
	case err != nil:
		return nil, fmt.Errorf("read ConfigMap %q: %w", stored.Name, err)
	}

	return stored, nil
}

// add reports whether the ConfigMap of a slot has data of other slots. After an interrupted split, that data can be in
// two ConfigMaps.
func (l loaded) add(stored *corev1.ConfigMap, slot int) (shared bool, _ error) {
	shards, err := decode[Shard](stored.BinaryData[dataKey])
	if err != nil {
		return false, fmt.Errorf("decode ConfigMap %q: %w; restore it from a backup, or delete it", stored.Name, err)
	}

	for _, shard := range shards {
		l.shards[shard.Key] = shard.merged(l.shards[shard.Key]).analyze()
		shared = shared || slotOf(shard.Key) != slot
	}

	// Baselines that are absent or damaged are taken again.
	copies, _ := decode[Baseline](stored.BinaryData[baselinesKey])
	for _, x := range copies {
		if !x.Taken.Before(l.baselines[x.Member].Taken) {
			l.baselines[x.Member] = x
		}

		shared = shared || x.Member.slot() != slot
	}

	return shared, nil
}

func encode[T any](list []T) ([]byte, error) {
	var data bytes.Buffer
	compressor := gzip.NewWriter(&data)

	err := json.NewEncoder(compressor).Encode(list)
	if err != nil {
		return nil, err
	}

	err = compressor.Close()
	return data.Bytes(), err
}

func decode[T any](data []byte) ([]T, error) {
	decompressor, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, err
	}

	var list []T
	err = json.NewDecoder(io.LimitReader(decompressor, maxDecoded)).Decode(&list)

	return list, err
}

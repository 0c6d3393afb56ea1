package trends

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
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
	// buckets is the number of ConfigMaps. The controller's Role lists their names, so that it can read no others.
	buckets = 32
	dataKey = "shards.json.gz"
	// maxDecoded bounds the memory for one ConfigMap.
	maxDecoded = 32 << 20
)

// ConfigMapNames returns the names of the ConfigMaps that store the trends. One exists only once it has a shard.
func ConfigMapNames() []string {
	names := make([]string, buckets)
	for i := range names {
		names[i] = fmt.Sprintf("mooring-trends-%02d", i)
	}

	return names
}

func bucketOf(k key) int {
	text := k.Namespace + "/" + k.Policy + "/" + k.Cluster + "/" + k.Shard + "/" + k.Pod

	return int(crc32.ChecksumIEEE([]byte(text)) % buckets)
}

func (s *Store) configMap(name string) *corev1.ConfigMap {
	return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{
		Namespace: s.Namespace,
		Name:      name,
		Labels:    map[string]string{"app.kubernetes.io/part-of": "mooring"},
	}}
}

// load fails unless it can read all ConfigMaps, because the next save would replace what it has missed.
func (s *Store) load(ctx context.Context) (map[key]Shard, error) {
	shards := map[key]Shard{}

	for _, name := range ConfigMapNames() {
		stored, err := s.read(ctx, name)
		if err != nil {
			return nil, err
		}

		for _, shard := range stored {
			shards[shard.Key] = shard.analyze()
		}
	}

	return shards, nil
}

func (s *Store) read(ctx context.Context, name string) ([]Shard, error) {
	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()

	stored := s.configMap(name)

	err := s.Kube.Live.Get(ctx, client.ObjectKeyFromObject(stored), stored)
	if apierrors.IsNotFound(err) {
		return nil, nil
	}

	if err != nil {
		return nil, fmt.Errorf("read ConfigMap %q: %w", name, err)
	}

	shards, err := decode(stored.BinaryData[dataKey])
	if err != nil {
		return nil, fmt.Errorf("decode ConfigMap %q: %w; restore it from a backup, or delete it", name, err)
	}

	return shards, nil
}

func (s *Store) save(ctx context.Context, shards map[key]Shard) error {
	if s.unsaved == [buckets]bool{} {
		return nil
	}

	var contents [buckets][]Shard
	for k, shard := range shards {
		bucket := bucketOf(k)
		contents[bucket] = append(contents[bucket], shard)
	}

	var failures error

	for bucket, name := range ConfigMapNames() {
		if !s.unsaved[bucket] {
			continue
		}

		err := s.write(ctx, name, contents[bucket])
		if err != nil {
			failures = errors.Join(failures, fmt.Errorf("write ConfigMap %q: %w", name, err))
			continue
		}

		s.unsaved[bucket] = false
	}

	return failures
}

func (s *Store) write(ctx context.Context, name string, shards []Shard) error {
	data, err := encode(shards)
	if err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()

	stored := s.configMap(name)
	stored.BinaryData = map[string][]byte{dataKey: data}

	err = s.Kube.Update(ctx, stored)
	if apierrors.IsNotFound(err) {
		return s.Kube.Create(ctx, stored)
	}

	return err
}

func encode(shards []Shard) ([]byte, error) {
	var data bytes.Buffer
	compressor := gzip.NewWriter(&data)

	err := json.NewEncoder(compressor).Encode(shards)
	if err != nil {
		return nil, err
	}

	err = compressor.Close()

	return data.Bytes(), err
}

func decode(data []byte) ([]Shard, error) {
	decompressor, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, err
	}

	var shards []Shard
	err = json.NewDecoder(io.LimitReader(decompressor, maxDecoded)).Decode(&shards)

	return shards, err
}

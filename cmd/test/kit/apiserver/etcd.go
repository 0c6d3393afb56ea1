package apiserver

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"path"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// putsPerTransaction is below etcd's limit of 128.
const putsPerTransaction = 100

// Store writes objects to etcd, without validation or defaults. resource is the prefix of their keys, such as
// "namespaces" or "mooring.dev/nodepools". Each object needs its kind.
func (s *Server) Store(ctx context.Context, resource string, objects ...metav1.Object) error {
	for batch := range slices.Chunk(objects, putsPerTransaction) {
		var puts []any
		for _, o := range batch {
			value, err := json.Marshal(o)
			if err != nil {
				return err
			}

			key := path.Join("/registry", resource, o.GetNamespace(), o.GetName())
			puts = append(puts, map[string]any{"requestPut": map[string][]byte{"key": []byte(key), "value": value}})
		}

		err := s.commit(ctx, puts)
		if err != nil {
			return fmt.Errorf("write %s to etcd: %w", resource, err)
		}
	}
	return nil
}

func (s *Server) commit(ctx context.Context, puts []any) error {
	body, err := json.Marshal(map[string]any{"success": puts})
	if err != nil {
		return err
	}

	request, err := http.NewRequestWithContext(ctx, http.MethodPost, s.etcdURL+"/v3/kv/txn", bytes.NewReader(body))
	if err != nil {
		return err
	}

	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()

	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("status %s", response.Status)
	}
	return nil
}

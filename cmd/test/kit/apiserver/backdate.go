package apiserver

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// BackdateNamespace changes when a namespace was created. It writes to etcd, because the API server sets that time itself.
func (s *Server) BackdateNamespace(ctx context.Context, name string, created time.Time) error {
	namespace, err := s.Client.CoreV1().Namespaces().Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	namespace.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Namespace"}
	namespace.CreationTimestamp = metav1.NewTime(created)
	namespace.ResourceVersion = ""

	value, err := json.Marshal(namespace)
	if err != nil {
		return err
	}

	put, err := json.Marshal(map[string][]byte{"key": []byte("/registry/namespaces/" + name), "value": value})
	if err != nil {
		return err
	}

	request, err := http.NewRequestWithContext(ctx, http.MethodPost, s.etcdURL+"/v3/kv/put", bytes.NewReader(put))
	if err != nil {
		return err
	}

	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()

	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("write namespace %q to etcd: %s", name, response.Status)
	}
	return nil
}

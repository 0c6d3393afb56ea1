package apiserver

import (
	"context"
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

	return s.Store(ctx, "namespaces", namespace)
}

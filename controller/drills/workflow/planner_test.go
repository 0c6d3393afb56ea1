package workflow

import (
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestDeclaredRightsAllowTheirFaults(t *testing.T) {
	peers := &v1alpha1.NetworkPartition{}
	peers.PeerNamespace = "shop"
	peers.PeerService = "web"
	for _, f := range []v1alpha1.Fault{{PodKill: &v1alpha1.PodKill{Unowned: true}}, {NetworkPartition: peers}} {
		w := &v1alpha1.ChaosWorkflow{ObjectMeta: metav1.ObjectMeta{Namespace: "db"}}
		require.NotNil(t, checkRights(w, &f))
		w.Spec.Rights = &v1alpha1.WorkflowRights{DeletePods: true, ListPodsIn: []string{"shop"}}
		require.Nil(t, checkRights(w, &f))
	}
}

package selection

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestLookupsAgreeWithAScanAfterAnyEvents(t *testing.T) {
	const names = 8

	random := rand.New(rand.NewPCG(1, 1))
	someLabels := func() map[string]string {
		some := map[string]string{}
		for range random.IntN(4) {
			some[fmt.Sprint("key-", random.IntN(4))] = []string{"", "a"}[random.IntN(2)]
		}
		return some
	}

	x := NewIndex(nil)
	x.CompleteWhen(func() bool { return true })

	var pods [names]*corev1.Pod
	var policies [names]*v1alpha1.DatabasePolicy
	for range 2000 {
		i := random.IntN(names)
		pod := &corev1.Pod{}
		pod.Name = fmt.Sprint(i)
		pod.Labels = someLabels()

		policy := &v1alpha1.DatabasePolicy{}
		policy.Name = pod.Name
		policy.Spec.Selector.MatchLabels = someLabels()

		switch random.IntN(4) {
		case 0:
			x.Observe(nil, pod)
			pods[i] = pod
		case 1:
			x.Observe(pod, nil)
			pods[i] = nil
		case 2:
			x.Observe(nil, policy)
			policies[i] = policy
		case 3:
			x.Observe(policy, nil)
			policies[i] = nil
		}

		var selected []*corev1.Pod
		selecting := []v1alpha1.DatabasePolicy{}
		for i := range names {
			if pods[i] != nil && labels.SelectorFromSet(pod.Labels).Matches(labels.Set(pods[i].Labels)) {
				selected = append(selected, pods[i])
			}
			if policies[i] != nil && labels.SelectorFromSet(policies[i].Spec.Selector.MatchLabels).Matches(labels.Set(pod.Labels)) {
				selecting = append(selecting, *policies[i])
			}
		}

		ns, err := x.Namespace(t.Context(), "")
		require.NoError(t, err)
		require.ElementsMatch(t, selected, ns.Pods(pod.Labels))
		require.Equal(t, selecting, ns.Policies(pod))
	}
}

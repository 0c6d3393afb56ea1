//go:build scenario

package scenarios

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// Three users create, approve and abort resizes, at least 100 times and until both controllers are replaced.
func (s *bank) namesSurviveARollingRestart() {
	users := []string{"ann", "ben", "cho"}
	clients := map[string]client.Client{}
	for _, user := range users {
		s.User(user, "mooring-requester")
		config := *s.API.Config
		config.Impersonate.UserName = user
		var err error
		clients[user], err = client.New(&config, client.Options{})
		require.NoError(s.T, err)
	}
	s.Kubectl("rollout", "status", "-n", "mooring-system", "deployment/mooring-controller")
	old := s.Controllers()
	spec := testbed.Get[v1alpha1.InstanceResize](s.Bed, "alone").Spec
	require.Len(s.T, old, 2)
	isOld := func(p *testbed.Pod) bool { return p.Name == old[0].Name || p.Name == old[1].Name }
	spec.Abort = false
	spec.Approved = nil
	spec.Reapproved = nil
	spec.Suspend = true

	s.Kubectl("rollout", "restart", "-n", "mooring-system", "deployment/mooring-controller")

	want := map[string]string{}
	for i := 0; len(want) < 100 || slices.ContainsFunc(s.Controllers(), isOld); i++ {
		require.Less(s.T, i, 500, "the restart does not finish")
		z := &v1alpha1.InstanceResize{Spec: spec}
		z.Namespace = "default"
		z.Name = fmt.Sprint("restart-", i)
		for j, step := range []struct{ action, patch string }{
			{"Created", ""}, {"Approved", `{"spec": {"approved": ["orders-0"]}}`}, {"AbortRequested", `{"spec": {"abort": true}}`},
		} {
			user := users[(i+j)%len(users)]
			if step.patch == "" {
				require.NoError(s.T, clients[user].Create(s.T.Context(), z))
			} else {
				require.NoError(s.T, clients[user].Patch(s.T.Context(), z, client.RawPatch(types.MergePatchType, []byte(step.patch))))
			}
			want[z.Name+" "+step.action] = user
			time.Sleep(100 * time.Millisecond)
		}
	}
	s.Eventually(fmt.Sprint("all ", len(want), " actions are logged with their users"), func(c *assert.CollectT) {
		missing := maps.Clone(want)
		for _, pod := range slices.Concat(old, s.Controllers()) {
			for line := range strings.Lines(pod.Log()) {
				var entry struct{ Name, Action, User string }
				if json.Unmarshal([]byte(line), &entry) == nil && want[entry.Name+" "+entry.Action] != "" {
					assert.Equal(c, want[entry.Name+" "+entry.Action], entry.User, line)
					delete(missing, entry.Name+" "+entry.Action)
				}
			}
		}
		assert.Empty(c, missing)
	})
}

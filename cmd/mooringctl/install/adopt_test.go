package install

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
)

func fromRelease(t *testing.T, o *object) *object {
	release, err := releaseObjects()
	require.NoError(t, err)
	return find(release, o).DeepCopy()
}

func markApplied(t *testing.T, o *object) {
	data, err := o.MarshalJSON()
	require.NoError(t, err)
	setAnnotation(o, corev1.LastAppliedConfigAnnotation, string(data))
}

// upgraded returns live after an upgrade to the manifest next.
func upgraded(t *testing.T, live, next *object) *object {
	got, err := change{current: next, desired: next}.applyTo(live)
	require.NoError(t, err)
	return got
}

func resourcesOf(workload *object, kind string) map[string]any {
	return child(firstContainer(workload.Object), "resources", kind)
}

func ruleFor(resource string) map[string]any {
	return map[string]any{"apiGroups": []any{"example.com"}, "resources": []any{resource}, "verbs": []any{"get"}}
}

func TestAdoptionRaisesOnlyTheDefaultMemory(t *testing.T) {
	agent := reference("apps/v1", "DaemonSet", defaultNamespace, agentName)
	next := fromRelease(t, agent)
	resourcesOf(next, "requests")["memory"] = "1Gi"
	resourcesOf(next, "limits")["memory"] = "2Gi"

	for name, c := range map[string]struct{ request, limit, wantRequest, wantLimit string }{
		"the defaults":                  {"384Mi", "768Mi", "1Gi", "2Gi"},
		"the user's limit":              {"384Mi", "4Gi", "1Gi", "4Gi"},
		"a limit below the new request": {"384Mi", "512Mi", "512Mi", "512Mi"},
		"the user's request":            {"200Mi", "768Mi", "200Mi", "2Gi"},
	} {
		live := fromRelease(t, agent)
		resourcesOf(live, "requests")["memory"] = c.request
		resourcesOf(live, "limits")["memory"] = c.limit

		got := upgraded(t, live, next)
		require.Equal(t, c.wantRequest, resourcesOf(got, "requests")["memory"], name)
		require.Equal(t, c.wantLimit, resourcesOf(got, "limits")["memory"], name)
	}
}

func TestAnUpgradeKeepsTheCPURequestWithinTheUsersLimit(t *testing.T) {
	controller := reference("apps/v1", "Deployment", defaultNamespace, controllerName)
	next := fromRelease(t, controller)
	resourcesOf(next, "requests")["cpu"] = "500m"

	live := fromRelease(t, controller)
	resourcesOf(live, "limits")["cpu"] = "200m"

	require.Equal(t, "200m", resourcesOf(upgraded(t, live, next), "requests")["cpu"])
}

func TestAdoptionRemovesSupersededRulesButNotTheUsers(t *testing.T) {
	for _, name := range []string{canaryName, controllerName} {
		live := fromRelease(t, reference(rbacV1, "ClusterRole", "", name))
		rules := live.Object["rules"].([]any)
		next := live.DeepCopy()
		next.Object["rules"] = []any{ruleFor("gadgets")}
		live.Object["rules"] = append(rules, ruleFor("widgets"))

		want := []any{ruleFor("gadgets"), ruleFor("widgets")}
		require.ElementsMatch(t, want, upgraded(t, live, next).Object["rules"], name)
	}
}

func TestUpgradeAfterADowngradeGrantsNewPermissionsAgain(t *testing.T) {
	old := fromRelease(t, reference(rbacV1, "ClusterRole", "", controllerName))
	next := old.DeepCopy()
	next.Object["rules"] = append(next.Object["rules"].([]any), ruleFor("widgets"))
	markApplied(t, old)
	live := upgraded(t, old, next)
	want := live.Object["rules"]
	require.NotEqual(t, old.Object["rules"], want)

	live.Object["rules"] = old.Object["rules"]
	require.Equal(t, want, upgraded(t, live, next).Object["rules"])

	markApplied(t, live)
	require.Equal(t, old.Object["rules"], upgraded(t, live, next).Object["rules"], "the user's edit stays")
}

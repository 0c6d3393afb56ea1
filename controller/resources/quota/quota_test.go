package quota

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"sigs.k8s.io/yaml"
)

// The server's CPU request follows its limit; its memory request does not.
const podYAML = `
metadata: {name: db-0, uid: u0}
spec:
  priorityClassName: high
  initContainers:
  - {name: proxy, restartPolicy: Always, resources: {requests: {cpu: 1}, limits: {cpu: 1}}}
  containers:
  - {name: server, resources: {requests: {cpu: 2, memory: 1Gi}, limits: {cpu: 2, memory: 2Gi}}}
status: {qosClass: Burstable}
`

var server = Container{"u0", "server"}

func decode[T any](t *testing.T, text string) []T {
	var v T
	require.NoError(t, yaml.UnmarshalStrict([]byte(text), &v))
	return []T{v}
}

func limitsOf(cpu, memory string) corev1.ResourceList {
	return corev1.ResourceList{corev1.ResourceCPU: resource.MustParse(cpu), corev1.ResourceMemory: resource.MustParse(memory)}
}

func requireResult(t *testing.T, err error, want, input string) {
	t.Helper()
	if want == "" {
		require.NoError(t, err, input)
	} else {
		require.ErrorContains(t, err, want, input)
	}
}

func TestCheckQuotas(t *testing.T) {
	const full = "spec: {hard: {cpu: 3}, "
	class := func(match string) string {
		return full + "scopeSelector: {matchExpressions: [{scopeName: PriorityClass, " + match + "}]}}"
	}
	for quota, want := range map[string]string{
		"spec: {hard: {limits.cpu: 5, limits.memory: 4Gi}}":  "",
		"spec: {hard: {limits.cpu: 4900m}}":                  "2 more limits.cpu",
		"spec: {hard: {requests.cpu: 4}}":                    "2 more requests.cpu",
		"spec: {hard: {limits.memory: 3Gi}}":                 "2Gi more limits.memory",
		"spec: {hard: {requests.memory: 1Mi, memory: 1Mi}}":  "",
		"{spec: {hard: {cpu: 5}}, status: {used: {cpu: 4}}}": "4 is in use",
		full + "scopes: [NotTerminating, NotBestEffort]}":    "2 more cpu",
		full + "scopes: [NotTerminating, BestEffort]}":       "",
		full + "scopes: [Terminating]}":                      "",
		full + "scopes: [CrossNamespacePodAffinity]}":        "",
		full + "scopes: [FutureScope]}":                      "2 more cpu",
		class("operator: In, values: [high]"):                "2 more cpu",
		class("operator: In, values: [low]"):                 "",
		class("operator: NotIn, values: [high]"):             "",
		class("operator: Exists"):                            "2 more cpu",
		class("operator: DoesNotExist"):                      "",
	} {
		n := Namespace{Quotas: decode[corev1.ResourceQuota](t, quota), Pods: decode[corev1.Pod](t, podYAML)}
		requireResult(t, n.CheckQuotasWith([]Change{{server, limitsOf("2", "2Gi"), limitsOf("4", "4Gi")}}, n.Pods), want, quota)
	}
}

func TestGrowthUpToThePodSpecIsAlreadyCharged(t *testing.T) {
	n := Namespace{
		Quotas: decode[corev1.ResourceQuota](t, "spec: {hard: {limits.cpu: 1}}"),
		Pods:   decode[corev1.Pod](t, podYAML), Limits: Limits{server: limitsOf("1", "2Gi")},
	}
	require.NoError(t, n.CheckQuotasWith([]Change{{server, limitsOf("1", "2Gi"), limitsOf("2", "2Gi")}}, n.Pods))
	require.ErrorContains(t, n.CheckQuotasWith([]Change{{server, limitsOf("1", "2Gi"), limitsOf("3", "2Gi")}}, n.Pods), "1 more limits.cpu")
}

func TestCheckLimitRanges(t *testing.T) {
	for _, c := range []struct{ item, cpu, memory, want string }{
		{"{type: Container, max: {cpu: 4}}", "4", "2Gi", ""},
		{"{type: Container, max: {cpu: 4}}", "4001m", "2Gi", "a maximum of 4 per Container"},
		{"{type: Container, max: {cpu: 1}}", "1500m", "2Gi", ""},
		{"{type: Pod, max: {cpu: 4}}", "4", "2Gi", "cpu limit of 5, but"},
		{"{type: Container, min: {cpu: 1}}", "500m", "2Gi", "a minimum of 1"},
		{"{type: Pod, min: {cpu: 1}}", "500m", "2Gi", ""},
		{"{type: Container, maxLimitRequestRatio: {cpu: 1, memory: 3}}", "8", "3Gi", ""},
		{"{type: Container, maxLimitRequestRatio: {memory: 3}}", "2", "4Gi", "ratio of 3"},
		{"{type: Container, max: {memory: 8Gi}}", "2", "1e30", "a maximum of 8Gi"},
	} {
		n := Namespace{
			LimitRanges: decode[corev1.LimitRange](t, "spec: {limits: ["+c.item+"]}"), Pods: decode[corev1.Pod](t, podYAML),
		}
		requireResult(t, n.CheckLimitRanges([]Change{{server, limitsOf("2", "2Gi"), limitsOf(c.cpu, c.memory)}}), c.want, c.item)
	}
}

// The agent has grown the pod from 8Gi to 16Gi. Whether the kubelet has reported that or not, 16Gi is in use.
func TestGrowthByTheAgentCountsOnce(t *testing.T) {
	const grown = "resources: {requests: {cpu: 4, memory: 8Gi}, limits: {cpu: 4, memory: 16Gi}}"
	for status, used := range map[string]string{
		"": "8Gi", "containerStatuses: [{name: server, " + grown + "}]": "16Gi", grown: "16Gi",
	} {
		n := Namespace{
			Quotas: decode[corev1.ResourceQuota](t, "{spec: {hard: {limits.memory: 24Gi}}, status: {used: {limits.memory: "+used+"}}}"),
			Pods: decode[corev1.Pod](t, `{metadata: {uid: u0}, status: {`+status+`},
    spec: {containers: [{name: server, resources: {requests: {cpu: 4, memory: 8Gi}, limits: {cpu: 4, memory: 8Gi}}}]}}`),
			Limits: Limits{server: limitsOf("4", "16Gi")},
		}
		requireResult(t, n.CheckQuotasWith([]Change{{server, limitsOf("4", "16Gi"), limitsOf("4", "20Gi")}}, n.Pods), "", status)
		requireResult(t, n.CheckQuotasWith([]Change{{server, limitsOf("4", "16Gi"), limitsOf("4", "25Gi")}}, n.Pods),
			"16Gi is in use", status)
	}
}

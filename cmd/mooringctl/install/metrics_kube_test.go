//go:build kube

package install

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	authenticationv1 "k8s.io/api/authentication/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

// testSecureMetrics lets a real Prometheus scrape the controller with the settings of the ServiceMonitor.
func (s oldCluster) testSecureMetrics(t *testing.T) {
	objects, err := Render(request(map[string]string{optMonitoring: Enabled, optMetricsAuth: Enabled}))
	require.NoError(t, err)
	monitor := find(objects, reference("monitoring.coreos.com/v1", "ServiceMonitor", defaultNamespace, controllerName))
	endpoint := children(child(monitor.Object, "spec"), "endpoints")[0]
	secret := find(objects, reference("v1", "Secret", defaultNamespace, child(endpoint, "bearerTokenSecret")["name"].(string)))
	token := s.token(t, secret.GetAnnotations()["kubernetes.io/service-account.name"])
	tls := child(endpoint, "tlsConfig")
	scheme := endpoint["scheme"].(string)
	ca := child(tls, "ca", "secret")

	config := "global: {scrape_interval: 2s}\nscrape_configs:\n"
	want := map[string]string{}
	const status = "server returned HTTP status "
	for job, test := range map[string]struct{ scheme, token, want string }{
		"monitor":       {scheme, token, "up"},
		"no-tls":        {"http", token, status + "403 Forbidden"},
		"no-token":      {scheme, "", status + "401 Unauthorized"},
		"invalid-token": {scheme, "invalid", status + "401 Unauthorized"},
		"no-role":       {scheme, s.token(t, agentName), status + "403 Forbidden"},
	} {
		want[job] = test.want
		config += fmt.Sprintf("- {job_name: %s, scheme: %s, bearer_token: %q, static_configs: [{targets: [%q]}], "+
			"tls_config: {server_name: %s, ca_file: %s/%s}}\n",
			job, test.scheme, test.token, s.metricsAddress, tls["serverName"], ca["name"], ca["key"])
	}
	address := fmt.Sprint("127.0.0.1:", freePorts(t, 1)[0])
	prometheus, err := s.Start("prometheus", exec.Command(rig.Cached("control/usr/bin/prometheus"),
		"--config.file="+s.write(t, "prometheus.yaml", config),
		"--storage.tsdb.path="+filepath.Join(s.Dir, "tsdb"), "--web.listen-address="+address))
	require.NoError(t, err)
	defer prometheus.Kill()
	for job, result := range want {
		eventually(t, "job "+job+" reports "+result, func() bool {
			require.NoError(t, prometheus.Died())
			return scrapeResult(address, job) == result
		})
	}
}

// token returns a token of a service account. No kube-controller-manager fills in Secrets here.
func (s oldCluster) token(t *testing.T, account string) string {
	c, _ := s.connect(t)
	reply, err := c.clientset.CoreV1().ServiceAccounts(defaultNamespace).
		CreateToken(t.Context(), account, &authenticationv1.TokenRequest{}, metav1.CreateOptions{})
	require.NoError(t, err)
	return reply.Status.Token
}

// scrapeResult returns the last error of a job, or else its health. It is "" while Prometheus starts.
func scrapeResult(prometheus, job string) string {
	response, err := http.Get("http://" + prometheus + "/api/v1/targets")
	if err != nil {
		return ""
	}
	defer response.Body.Close()
	var reply struct {
		Data struct {
			ActiveTargets []struct{ ScrapePool, Health, LastError string }
		}
	}
	_ = json.NewDecoder(response.Body).Decode(&reply)
	for _, target := range reply.Data.ActiveTargets {
		if target.ScrapePool == job {
			return cmp.Or(target.LastError, target.Health)
		}
	}
	return ""
}

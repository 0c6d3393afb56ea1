//go:build scenario

package scenarios

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

// Each fault either affects the application or is rejected with the reason.
func TestFaultsBehindAProxy(t *testing.T) {
	testbed.Run(t, testbed.Options{}, func(b *testbed.Bed) {
		b.Together(map[string]func(*testbed.Bed){
			"service-mesh": func(b *testbed.Bed) { faultsThroughPort(b, "mesh", "15008", "127.0.0.6") },
			"local-proxy":  func(b *testbed.Bed) { faultsThroughPort(b, "proxy", "7000", "127.0.0.1") },
			"direct":       func(b *testbed.Bed) { faultsThroughPort(b, "direct", "5432", "") },
		})
	})
}

// faultsThroughPort connects an application to a port of a database pod. If source is set, a proxy listens there and
// connects to the server from that address.
func faultsThroughPort(b *testbed.Bed, name, port, source string) {
	proxied := source != ""
	db := b.Postgres(name+"-0", testbed.Spec{Edit: func(p *corev1.Pod) {
		if proxied {
			p.Spec.Containers = append(p.Spec.Containers, corev1.Container{
				Name: "proxy", Image: "debian",
				Command: []string{"socat", "TCP-LISTEN:" + port + ",fork", "TCP:127.0.0.1:5432,bind=" + source},
			})
		}
	}})
	b.Policy(name, "engine: postgresql, container: main")
	psql := fmt.Sprintf("psql -XAt -U postgres -h %s -p %s", db.IP(), port)
	app := b.StartPod(name+"-app", "until "+psql+" -c ''; do sleep 1; done; "+psql+" -c 'select pg_sleep(86400)' & "+
		"while sleep 1; do timeout 5 "+psql+" -c 'select 1 as balance' >/dev/null && echo served || echo failed; done", testbed.Spec{})
	await := func(result string) {
		before := strings.Count(app.Log(), result)
		b.Until("the application reports: "+result, func() bool { return strings.Count(app.Log(), result) > before })
	}
	await("served")
	instance := "default/" + db.Name + "/main"
	b.Until("the statement is measured", func() bool {
		return regexp.MustCompile(`as balance.*` + db.Name + `|` + db.Name + `.*as balance`).MatchString(b.Metrics())
	})
	for i, c := range []struct {
		kind, option string
		rejected     bool
	}{
		{"statement-error", "statement=select ? as balance", proxied},
		{"net-partition", "ports=5432", proxied},
		{"net-partition", "ports=5432," + port, false},
		{"net-partition", "ports=any", false},
	} {
		uid := fmt.Sprint(name, i)
		out, err := b.Ctl("fault", "start", c.kind, instance, "--set", c.option, "--duration", "10m", "--uid", uid)
		if c.rejected {
			require.Error(b.T, err, out)
			assert.Contains(b.T, fmt.Sprint(out, err), "service mesh or local proxy (port "+port+")")
			continue
		}

		require.NoError(b.T, err, out)
		await("failed")
		out, err = b.Ctl("fault", "stop", uid)
		require.NoError(b.T, err, out)
		await("served")
	}
}

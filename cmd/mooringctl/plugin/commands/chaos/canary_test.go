package chaos_test

import (
	"encoding/xml"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/reports"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const runDrill = "chaos run --name drill --policy orders --fault freeze --duration 1s "

func TestCanaryResultInOutputAndExitStatus(t *testing.T) {
	const run = runDrill + "--canary orders-rw --canary-secret login --max-lost-commits 0"
	for result, want := range map[string]struct {
		lost                   *v1alpha1.LostCommits
		exit, failures, errors int
	}{
		"Met":    {&v1alpha1.LostCommits{Replication: v1alpha1.ReplicationSynchronous}, 0, 0, 0},
		"Missed": {&v1alpha1.LostCommits{Count: 3}, 1, 2, 0}, "Unknown": {nil, 1, 0, 2},
	} {
		x, stored := plugintest.MeasuredDrill(t, want.lost)
		early := *x.Status.DeepCopy()
		early.Verdict = nil
		early.Report = ""
		early.Canary = &v1alpha1.CanaryStatus{Phase: v1alpha1.CanaryWriting}
		for line, status := range map[string]int{
			run + " --watch": want.exit, run + " -o junit": want.exit, "wait experiment drill": want.exit,
			"wait experiment drill -o junit": want.exit, "chaos report drill -o junit": want.exit,
			"chaos report drill": 0, "describe experiment drill": 0,
		} {
			t.Run(result+" "+line, func(t *testing.T) {
				var objects []client.Object
				if !strings.HasPrefix(line, run) {
					objects = append(objects, x.DeepCopy(), stored.DeepCopy())
				}

				out, _, err := plugintest.NewCluster(t, plugintest.Controller(t, early, x.Status), objects...).Run(t.Context(),
					strings.Fields(line)...)
				require.Equal(t, status, plugintest.ExitStatus(err), err)
				if strings.HasSuffix(line, "junit") {
					var all reports.JunitSuites
					require.NoError(t, xml.Unmarshal([]byte(out), &all))
					s := all.Suites[0]
					require.Equal(t, []int{3, want.failures, want.errors}, []int{s.Tests, s.Failures, s.Errors})
					out = s.Output
				}

				require.Regexp(t, `Write downtime +9 s`, out)
				require.Regexp(t, `maxLostCommits +`+result, out)
				require.Regexp(t, `\+9.0 s +Promotion +orders-1`, out)
				require.NotContains(t, out, "\x1b")
			})
		}
	}
}

func TestMissingVerdictIsNotASuccess(t *testing.T) {
	x, _ := plugintest.MeasuredDrill(t, &v1alpha1.LostCommits{})
	x.Status.Verdict = nil
	x.Status.Report = ""
	_, _, err := plugintest.NewCluster(t, interceptor.Funcs{}, x).Run(t.Context(), "wait", "experiment", "drill", "--timeout", "10ms")
	require.Equal(t, 3, plugintest.ExitStatus(err), err)
}

func TestCanaryFlags(t *testing.T) {
	template := &v1alpha1.ChaosTemplate{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "frozen"}}
	template.Spec.Experiment = v1alpha1.TemplateExperiment{
		Fault: v1alpha1.Fault{Freeze: &v1alpha1.Freeze{}}, Duration: metav1.Duration{Duration: time.Second},
		Canary: &v1alpha1.Canary{
			Service:    "rw",
			SecretRef:  v1alpha1.SecretReference{Name: "login"},
			Objectives: &v1alpha1.Objectives{MaxLostCommits: new(int64(2))},
		},
	}
	c := plugintest.NewCluster(t, interceptor.Funcs{}, template)
	for line, message := range map[string]string{
		runDrill + "--max-downtime 1s":                     "--max-downtime requires --canary SERVICE",
		runDrill + "--canary rw":                           "requires --canary-secret",
		runDrill + "--canary rw --canary-tls yes":          "use disable, prefer, require or verify-ca",
		runDrill + "--canary rw --canary-max-write-rate 9": "from 10 to 10000",
		runDrill + "--max-connect-downtime 1s":             "--max-connect-downtime requires --canary SERVICE",
		runDrill + "--canary rw --max-lost-commits -1":     "must not be negative",
		"chaos abort drill -o junit":                       "-o junit is supported only",
		"wait resize grow -o junit":                        "-o junit is supported only",
	} {
		_, _, err := c.Run(t.Context(), strings.Fields(line)...)
		require.ErrorContains(t, err, message)
		require.Equal(t, 2, plugintest.ExitStatus(err))
	}

	_, _, err := c.Run(t.Context(), strings.Fields("chaos run --name drill --policy orders --template frozen --max-downtime 0s "+
		"--max-connect-downtime 5s --canary-max-write-rate 50 --canary-max-fast-writes 900 "+
		"--canary-port 26379 --canary-database app --canary-tls verify-ca --canary-sentinel-master m --canary-recovery-timeout 1m")...)
	require.NoError(t, err)
	var x v1alpha1.ChaosExperiment
	require.NoError(t, c.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "drill"}, &x))
	require.Equal(t, &v1alpha1.Canary{
		Service: "rw", SecretRef: v1alpha1.SecretReference{Name: "login"}, Port: 26379, Database: "app", TLS: v1alpha1.ProbeTLSVerifyCA,
		SentinelMaster: "m", RecoveryTimeout: new(crdtypes.Duration("1m0s")), MaxWriteRate: 50, MaxFastWrites: 900,
		Objectives: &v1alpha1.Objectives{
			MaxDowntime: new(crdtypes.Duration("0s")), MaxConnectDowntime: new(crdtypes.Duration("5s")), MaxLostCommits: new(int64(2)),
		},
	}, x.Spec.Canary)
}

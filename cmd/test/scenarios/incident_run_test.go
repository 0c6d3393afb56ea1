//go:build scenario

package scenarios

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/lab"
	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/cmd/test/testbed/expect"
)

const (
	incidentBaseline = 72 * time.Second
	incidentLength   = 52 * time.Second
	// incidentWindow is the period that the DBA asks about.
	incidentWindow = 50 * time.Second
)

// incident is something that happens to a server under a steady load. Its expected results are model-labelled.
type incident struct {
	// The default engine is PostgreSQL, and the default CPU limit 2.
	engine, cpu, memory, args   string
	disk, tls, noLogin, replica bool
	// millicores is the CPU time that the incident needs.
	millicores int64
	// unread turns tlsText off.
	unread bool
	// empty omits the ledger's data. schema adds other data.
	empty  bool
	schema []string
	// load takes the place of the tellers.
	load workload
	// setup runs before the baseline, and trigger after it.
	setup, trigger func(*ledger)
	// happened checks the clients' experience. By default they must be twice as slow, or get errors.
	happened func(before, during experience) bool
	// proof checks the server afterwards.
	proof func(*ledger) bool
	// These are as in expect.Incident.
	cause    []string
	second   string
	misleads string
	// missed is as in expect.Result. Scores count the case like any other.
	missed string
	// advice maps a part of the next step to a statement that follows it, which must return rows.
	advice map[string]string
	// waits also checks the measurements behind the diagnosis.
	waits *addedWaits
}

// play causes the incident, and judges what a DBA reads.
func (in incident) play(k *ledger, before experience, dba testbed.User) string {
	t := k.bed.T
	start := time.Now()
	in.trigger(k)
	time.Sleep(5 * time.Second)
	during := k.measure(incidentLength - time.Since(start))
	var reply struct {
		Instances []struct {
			Diagnosis struct {
				Explain struct{ Findings []expect.Finding }
			}
		}
	}
	want := expect.Incident{Cause: in.cause, Second: in.second, Misleads: in.misleads}
	k.bed.Expect(expect.Result{Pod: k.Name, Incident: &want, Missed: in.missed, From: time.Now().Add(-incidentWindow)})
	t.Logf("%s: clients had %.0f/s in %v, then %.0f/s in %v with %d errors",
		k.Name, before.rate, before.mean, during.rate, during.mean, during.failed)
	out := dba.Kubectl("mooring", "diagnose", k.Name, "--since="+incidentWindow.String(), "-o", "json")
	require.NoError(t, json.Unmarshal([]byte(out), &reply))
	require.Len(t, reply.Instances, 1)
	warnings := expect.Warnings(reply.Instances[0].Diagnosis.Explain.Findings)
	// The controller must also have replaced the commands that need a shell on the node.
	want.Misleads = `mooringctl|\bss -|` + cmp.Or(in.misleads, `\A\z`)
	verdict := want.Verdict(warnings)
	if in.cause == nil && k.everWarned() {
		verdict = "false"
	}

	t.Logf("%s: %s", k.Name, verdict)
	for _, f := range warnings {
		t.Logf("%s %s: %s\n%s\nnext: %s", f.Severity, f.Kind, f.Title, strings.Join(f.Evidence, "\n"), f.Next)
	}
	if !in.occurred(k, before, during) {
		t.Logf("%s: the incident did not happen", k.Name)
		return expect.Invalid
	}

	for part, statement := range in.advice {
		if len(warnings) > 0 && strings.Contains(warnings[0].Next, part) {
			assert.Positive(t, k.must("advised", statement), statement)
		}
	}
	if in.waits != nil {
		in.waits.check(k, reply.Instances[0].Diagnosis.Explain.Findings)
	}
	return verdict
}

func (in incident) occurred(k *ledger, before, during experience) bool {
	switch {
	case before.rate == 0, in.proof != nil && !in.proof(k):
		return false
	case in.happened != nil:
		return in.happened(before, during)
	}
	return in.cause == nil || during.mean > 2*before.mean || during.failed > 0
}

// everWarned reads the continuous diagnosis, whose series remain for an hour after a warning.
func (k *ledger) everWarned() bool {
	metrics := k.bed.Metrics()
	pod := fmt.Sprintf("pod=%q", k.Name)
	require.True(k.bed.T, strings.Contains(metrics, pod), "the agent has no metrics for %s", k.Name)
	series := regexp.MustCompile(`mooring_instance_finding\{.*`+pod+`.*`).FindAllString(metrics, -1)
	for _, line := range series {
		k.bed.T.Log(line)
	}
	return len(series) > 0
}

func ledgerIncidents() map[string]incident {
	all := maps.Clone(incidents)
	maps.Copy(all, reportedIncidents)
	return all
}

func knownIncidents() map[string]incident {
	all := ledgerIncidents()
	maps.Copy(all, applicationIncidents)
	maps.Copy(all, round1)
	maps.Copy(all, round2)
	maps.Copy(all, round3)
	return all
}

var incidentNode = testbed.Options{Alone: true, CPU: "96", Memory: "128Gi"}

func TestBenchDiagnosis(t *testing.T) {
	for _, mode := range []string{"login", "no-login", "tls-login", "tls-no-login"} {
		all := knownIncidents()
		for name, in := range all {
			in.tls = strings.HasPrefix(mode, "tls-")
			in.unread = false
			in.noLogin = strings.HasSuffix(mode, "no-login")
			all[name] = in
		}

		t.Run(mode, func(t *testing.T) {
			playIncidents(t, incidentNode, all, batchSize, func(verdicts map[string]string) {
				count := map[string]float64{}
				for name, verdict := range verdicts {
					count[verdict]++
					fmt.Printf(`{"name":"diagnosis/%s/%s","verdict":%q}`+"\n", mode, name, verdict)
				}
				var figures lab.Figures
				total := count["right"] + count["wrong"] + count["silent"] + count["misleading"]
				figures.AtLeast("diagnosis/"+mode+"/cause-first", 100*count["right"]/total, "%", 90)
				figures.Equal("diagnosis/"+mode+"/misleading-advice", count["misleading"], "incidents", 0)
				figures.Equal("diagnosis/"+mode+"/false-warnings", count["false"], "controls", 0)
				require.NoError(t, figures.PrintJSON(os.Stdout))
			})
		})
	}
}

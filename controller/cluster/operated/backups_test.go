package operated

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/agent/api/operators"
)

func TestWhichBackupsAreRunning(t *testing.T) {
	kinds := map[string]operators.BackupKind{}
	for _, op := range operators.All() {
		for _, k := range op.Administration.Backups {
			kinds[k.Group] = k
		}
	}

	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	const mariaDB = "{status: {conditions: [{type: Complete, message: MESSAGE}]}}"
	for _, c := range []struct {
		group, object string
		running       bool
	}{
		{"postgresql.cnpg.io", "{status: {phase: finalizing}}", true},
		{"postgresql.cnpg.io", "{status: {phase: completed}}", false},
		{"postgresql.cnpg.io", "{status: {phase: failed}}", false},
		{"postgresql.cnpg.io", "{metadata: {creationTimestamp: '2026-03-01T11:59:00Z'}}", true},
		{"postgresql.cnpg.io", "{metadata: {creationTimestamp: '2026-02-01T11:59:00Z'}}", false},
		{"psmdb.percona.com", "{status: {state: running}}", true},
		{"pingcap.com", "{status: {phase: Running}}", true},
		{"pingcap.com", "{spec: {backupMode: log}, status: {phase: Running}}", false},
		{"dataprotection.kubeblocks.io", "{status: {phase: Deleting}}", false},
		{
			"dataprotection.kubeblocks.io",
			"{metadata: {labels: {dataprotection.kubeblocks.io/backup-type: Continuous}}, status: {phase: Running}}", false,
		},
		{"k8s.mariadb.com", strings.Replace(mariaDB, "MESSAGE", "Running", 1), true},
		{"k8s.mariadb.com", strings.Replace(mariaDB, "MESSAGE", "Scheduled", 1), false},
	} {
		var o unstructured.Unstructured
		require.NoError(t, yaml.Unmarshal([]byte(c.object), &o.Object))
		x, counts := backupOf(&o, kinds[c.group])
		require.Equal(t, c.running, counts && x.Running(now), "%s %s", c.group, c.object)
	}
}

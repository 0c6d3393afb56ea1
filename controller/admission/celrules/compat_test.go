package celrules

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

func TestCompatVerifiedNames(t *testing.T) {
	const (
		name    = "verified-names.json"
		aborted = kube.UserPrefix + "aborted"
	)
	contract.Fixture(t, name, func(t *testing.T, dir string) {
		e := newEnforcer()
		old := experiment(t, 1, "", experiment(t, 1, "", nil))
		named := experiment(t, 2, "abort: true", old)
		named.Annotations = map[string]string{aborted: "tester"}
		require.True(t, e.Review(t.Context(), update("tester", old, named)).Allowed)
		named.Status = experiment(t, 2, "", viewOf(t, e, named)).Status
		contract.Write(t, dir, name, []byte(encode(named)))
	}, func(t *testing.T, dir string) {
		stored, err := decode(contract.Read(t, dir, name))
		require.NoError(t, err)
		require.Equal(t, map[string]string{aborted: "tester"}, viewOf(t, newEnforcer(), stored).Annotations)

		stored.Annotations[aborted] = "operator"
		require.NotContains(t, viewOf(t, newEnforcer(), stored).Annotations, aborted)
	})
}

package requester

import (
	"fmt"
	"testing"

	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

// A name is found by computing its annotation again, so another key would turn a stored user into an unknown one.
func TestCompatAnnotationKeys(t *testing.T) {
	reg := NewRegistry(nil, "mooring-system")
	var facts []string
	for key := range reg.Stamp(nil, []byte(`{"spec": {}}`), "alice") {
		facts = append(facts, "creation: "+key)
	}

	old := []byte(`{"metadata": {"generation": 1}, "spec": {}}`)
	for _, spec := range []string{
		`{"abort": true}`,
		`{"chaos": {"halt": true}}`,
		`{"volume": {"size": "2Gi"}}`,
		`{"approved": ["pg-0"]}`,
		`{"approved": ["pg-0"], "reapproved": ["pg-0"]}`,
		`{"approved": ["pg-0"], "suspend": true}`,
		`{"approved": ["pg-0"], "ignoreWindows": true}`,
		`{"approved": ["pg-0"], "onFailure": "Continue"}`,
	} {
		for key := range reg.Stamp(old, fmt.Appendf(nil, `{"spec": %s}`, spec), "alice") {
			facts = append(facts, spec+": "+key)
		}
	}
	contract.Check(t, "annotations", facts)
}

package monitoring

import (
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

func TestCompatRuleNames(t *testing.T) {
	var facts []string
	for _, name := range []string{"alerts.yaml", "recording.yaml"} {
		var file struct {
			Groups []struct {
				Rules []struct {
					Alert, Record string
					Labels        map[string]string
				}
			}
		}
		require.NoError(t, yaml.Unmarshal(contract.Read(t, "rules", name), &file))
		for _, group := range file.Groups {
			for _, rule := range group.Rules {
				fact := "record " + rule.Record
				if rule.Alert != "" {
					fact = "alert " + rule.Alert
				}
				facts = append(facts, fact)
				for label := range rule.Labels {
					facts = append(facts, fact+" label "+label)
				}
			}
		}
	}
	contract.Check(t, "rules", facts)
}

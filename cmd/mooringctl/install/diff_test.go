package install

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDiffShowsThatAHiddenValueChanges(t *testing.T) {
	deployment := func(variable, password string) *object {
		container := map[string]any{
			"args": []any{"--url=https://user:" + password + "@example.com"},
			"env":  []any{map[string]any{"name": "KEY", "value": variable}},
		}
		template := map[string]any{"spec": map[string]any{"containers": []any{container}}}
		return &object{Object: map[string]any{"kind": "Deployment", "spec": map[string]any{"template": template}}}
	}
	for changed, after := range map[string]*object{
		"value:": deployment("secret2", "secret1"),
		"--url":  deployment("secret1", "secret2"),
	} {
		diff, err := outcome{previous: deployment("secret1", "secret1"), stored: after}.diff()
		require.NoError(t, err)
		require.Regexp(t, `(?m)^\+ .*`+changed, diff)
		require.NotContains(t, diff, "secret")
	}
}

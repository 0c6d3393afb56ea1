package faultspec

import (
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestRemoves(t *testing.T) {
	for text, want := range map[string]bool{
		"freeze: {}":                            true,
		"customCommand: {command: x}":           true,
		"networkDelay: {delay: 5s}":             false,
		"networkDelay: {delay: 4s, jitter: 2s}": true,
		"networkLoss: {percent: '0.5'}":         false,
		"networkLoss: {percent: 100}":           true,
		"networkImpair: {delay: 50ms, loss: 1}": false,
		"networkImpair: {corrupt: 90}":          true,
		"cpuThrottle: {cpu: 100m}":              false,
	} {
		var f v1alpha1.Fault
		require.NoError(t, yaml.UnmarshalStrict([]byte(text), &f))
		require.Equal(t, want, Removes(&f), text)
	}
}

package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

func TestFileFaultRequestsAreValid(t *testing.T) {
	for _, kind := range chaos.Kinds() {
		if kind.Tier() == chaos.Hooks {
			params := bed.Params(bed.Fault{Set: fileFaultParams[kind.Name]})
			spec := chaos.Spec{UID: "1", Instance: "orders", Kind: kind.Name, Duration: 10 * time.Second, Params: params}
			require.NoError(t, chaos.Validate(spec), kind.Name)
		}
	}
}

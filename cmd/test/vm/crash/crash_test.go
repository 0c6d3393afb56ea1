package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

func TestTheMachineMayRestartInEachRound(t *testing.T) {
	text, err := os.ReadFile("../../../../Makefile")
	require.NoError(t, err)
	require.Contains(t, string(text), fmt.Sprintf(" -boots %d ", 1+len(rounds())))
}

func TestTheCrashSuiteTriesEveryKindOnceOrSaysWhere(t *testing.T) {
	tried := map[string]int{}
	for _, round := range rounds() {
		families := map[chaos.Family]string{}
		for _, f := range round {
			k, err := chaos.Find(f.Kind)
			require.NoError(t, err)
			require.Empty(t, families[k.Family], "%s cannot be in force beside it", f.Kind)
			require.NoError(t,
				chaos.Validate(chaos.Spec{UID: "1", Instance: "orders", Kind: f.Kind, Duration: time.Minute, Params: bed.Params(f)}))
			families[k.Family] = f.Kind
			tried[f.Kind]++
		}
	}

	for _, k := range chaos.Kinds() {
		e, ok := elsewhere[k.Name]
		if !ok {
			require.Equal(t, 1, tried[k.Name], k.Name)
			continue
		}

		require.Zero(t, tried[k.Name], k.Name)
		files, err := filepath.Glob(filepath.Join("../../../..", e.dir, "*_test.go"))
		require.NoError(t, err)
		found := false
		for _, name := range files {
			text, err := os.ReadFile(name)
			require.NoError(t, err)
			found = found || strings.Contains(string(text), "func "+e.test+"(")
		}
		require.True(t, found, "%s has no %s", e.dir, e.test)
	}
}

func TestASuiteThatWouldTryNothingIsRefused(t *testing.T) {
	require.NoError(t, (&suite{Bed: new(bed.Bed)}).checkNarrowed())
	require.NoError(t, (&suite{Bed: new(bed.Bed), only: "freeze,io-hang", accident: restart}).checkNarrowed())
	require.ErrorContains(t, (&suite{Bed: new(bed.Bed), only: "freeze,io-hangs"}).checkNarrowed(), `"io-hangs"`)
	require.ErrorContains(t, (&suite{Bed: new(bed.Bed), accident: "agent killed,flood"}).checkNarrowed(),
		"there are node restarted, agent killed, ")
	require.Equal(t, []string{"server killed"}, (&suite{Bed: new(bed.Bed), accident: "server killed"}).events())
}

func TestNamedFaultsCanRunAlone(t *testing.T) {
	s := &suite{Bed: new(bed.Bed), only: "net-loss,dns-error", alone: true}
	require.Equal(t, [][]bed.Fault{{bed.NewFault("net-loss", "percent=50")}, {bed.NewFault("dns-error")}}, s.rounds())
}

package deploy

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAutoscaleAdmission(t *testing.T) {
	const (
		cpu    = "cpu: {min: 1, max: 8}, "
		memory = "memory: {min: 512Mi, max: 1.5Gi}, "
	)
	entry := func(fields string) string { return cpu + memory + "schedule: [{" + fields + "}]" }
	const day = `from: "08:00", to: "18:00", `
	for _, tt := range [][2]string{
		{cpu + memory + "timeZone: Europe/Berlin, volume: {max: 0.5Ti}", ""},
		{`cpu: {min: "0.3", max: 300m}`, ""},
		{entry(day + "days: [Friday], cpu: 8000m, memory: 1Gi"), ""},
		{entry(`start: "2027-11-26T00:00:00+01:00", end: "2027-11-27T00:00:00Z", cpu: 2`), ""},
		{"mode: Auto", "specify cpu, memory or volume"},
		{"cpu: {min: 2, max: 1500m}", "autoscale.cpu:.*min must not exceed max"},
		{"cpu: {min: 0, max: 1}", "cpu.min:.*such as 500m"},
		{"cpu: {min: 1}", "cpu.max: Required"},
		{`cpu: {min: "1e-999999999", max: 1}`, "cpu.min:"},
		{"memory: {min: 2Gi, max: 2G}", "autoscale.memory:.*min must not exceed max"},
		{`memory: {min: "1e-999999999", max: 1Gi}`, "memory.min:.*such as 512Mi"},
		{"volume: {max: 500m}", "volume.max:.*with a unit"},
		{cpu + "timeZone: Europe/Bern", "timeZone:.*IANA"},
		{cpu + "timeZone: Local", "timeZone:.*IANA"},
		{cpu + "shrinkAfter: 1s", "shrinkAfter:.*from 30s"},
		{memory + "cache: Follow", "requires probe"},
		{entry(day), "specify cpu, memory or both"},
		{entry(day + "cpu: 0"), "cpu must be from 10m"},
		{entry(day + "cpu: 9"), "requires cpu.max"},
		{entry(day + "memory: 2Gi"), "requires memory.max"},
		{memory + "schedule: [{" + day + "cpu: 1}]", "requires cpu.max"},
		{entry(`from: 8am, to: "18:00", cpu: 2`), `schedule\[0\].from:.*such as 08:00`},
		{entry(day + `start: "2027-11-26T00:00:00Z", cpu: 2`), "either from and to"},
		{entry(`start: "2027-11-26T00:00:00Z", end: "2027-11-25T00:00:00Z", cpu: 2`), "end must be after start"},
		{entry(`start: "2027-11-26t00:00:00z", end: "2027-11-27T00:00:00Z", cpu: 2`), `schedule\[0\].start:`},
	} {
		_, errs := definitions(t)["DatabasePolicy"].judge(t, `{apiVersion: mooring.dev/v1alpha1, kind: DatabasePolicy,
metadata: {name: p}, spec: {selector: {}, engine: mariadb, autoscale: {`+tt[0]+`}}}`, nil)
		if tt[1] == "" {
			require.Empty(t, errs, tt[0])
		} else {
			require.Regexp(t, tt[1], errs.ToAggregate(), tt[0])
		}
	}
}

func TestVolumeExpansionIsOptional(t *testing.T) {
	base := byName(kustomize(t, "base"))
	with := byName(overlay(t, "../components/volume-expansion"))
	byChart, err := chart(t, "mooring-system", map[string]any{"controller": map[string]any{"volumeExpansion": true}})
	require.NoError(t, err)
	for _, name := range []string{"ClusterRole mooring-volume-expansion", "ClusterRoleBinding mooring-volume-expansion"} {
		require.NotContains(t, base, name)
		require.Contains(t, with, name)
		require.Equal(t, with[name], byName(byChart)[name])
	}
}

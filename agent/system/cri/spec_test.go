package cri

import (
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestParseSpec(t *testing.T) {
	spec, err := parseSpec(`{"sandboxID":"s","pid":7,"runtimeSpec":{"ociVersion":"1.0.2","process":{"env":["PASSWORD=x"]},
		"mounts":[{"destination":"/proc","type":"proc","source":"proc"},
			{"destination":"/data/","type":"bind","source":"/mnt/pv1","options":["rbind","rprivate","rw"]},
			{"destination":"/etc/db","source":"/mnt/config","options":["bind","ro"]}],
		"linux":{"cgroupsPath":"kubepods-burstable-podu_1.slice:crio:c1",
			"resources":{"memory":{"limit":1024,"swap":3072},"cpu":{"quota":25000,"period":50000,"cpus":"0-1","mems":"0"}}}}}`)
	require.NoError(t, err)
	require.Equal(t, &Spec{
		CgroupPath:    "/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-podu_1.slice/crio-c1.scope",
		CPUMillicores: 500, MemoryBytes: 1024, SwapBytes: 2048, CPUs: "0-1", Mems: "0",
		Mounts: []Mount{{"/mnt/pv1", "/data", false}, {"/mnt/config", "/etc/db", true}},
	}, spec)

	spec, err = parseSpec(`{"runtimeSpec":{"linux":{"resources":{"memory":{"limit":9223372036854775807,"swap":-1},"cpu":{"quota":-1}}}}}`)
	require.NoError(t, err)
	require.Equal(t, &Spec{SwapBytes: -1}, spec)
}

func TestSpecIsUnknownUnlessReported(t *testing.T) {
	for _, info := range []string{"", "{}", `{"runtimeSpec":null}`, "not JSON"} {
		_, err := parseSpec(info)
		require.Error(t, err, info)
	}
	_, err := New(Auto, "", t.TempDir(), slog.New(slog.DiscardHandler)).Spec(t.Context(), "c1")
	require.ErrorIs(t, err, ErrAway)
}

func TestCgroupPath(t *testing.T) {
	for configured, want := range map[string]string{
		"/kubepods/podu1/c1": "/kubepods/podu1/c1", "relative/c1": "", "": "",
		":docker:c1": "/system.slice/docker-c1.scope", "-.slice:a:b": "/a-b.scope",
	} {
		require.Equal(t, want, cgroupPath(configured), configured)
	}
}

package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBPFUsageCountsEachObjectOnce(t *testing.T) {
	dir := t.TempDir()
	_, err := readBPFUsage(dir)
	require.ErrorContains(t, err, "no BPF program")

	const program = "prog_type:\t26\nprog_tag:\t3b185187f1855c4c\nmemlock:\t4096\nprog_id:\t7\nrun_time_ns:\t900\nrun_cnt:\t3\n"
	const table = "map_type:\t1\nmap_flags:\t0x1\nmemlock:\t8192\nmap_id:\t7\n"
	for fd, text := range map[string]string{
		"0": "pos:\t0\nflags:\t02\n",
		"1": "link_type:\ttracing\nlink_id:\t2\nprog_id:\t7\n",
		"2": program, "3": program,
		"4": "prog_type:\t5\nprog_id:\t8\nrun_time_ns:\t100\nrun_cnt:\t1\n",
		"5": table, "6": table,
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, fd), []byte(text), 0o644))
	}
	got, err := readBPFUsage(dir)
	require.NoError(t, err)
	require.Equal(t, bpfUsage{runTime: 1000, runs: 4, mapBytes: 8192}, got)
}

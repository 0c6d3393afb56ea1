package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestProfileChargesHelpersToTheHooksOfOneServer(t *testing.T) {
	const script = `   7
	ffffffff81200010 read_tsc
	ffffffffc0001020 bpf_prog_0123456789abcdef_on_sent

   8
	ffffffffc0001020 bpf_prog_0123456789abcdef_on_sent

   7
	ffffffffc0001020 bpf_prog_0123456789abcdef_on_sent

   7

   7
	ffffffff81200010 read_tsc
	ffffffff81900030 tcp_sendmsg

`
	p := parseProfile(script, []int{7})
	require.Equal(t, profile{"read_tsc", "on_sent", "", ""}, p)
	require.Equal(t, []float64{100, 0}, p.shares(2))
}

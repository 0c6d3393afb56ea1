package activeprobe

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestAStandbyIsComparedWithThePrimarysPositions(t *testing.T) {
	const period = 5 * time.Second
	var log positionLog
	now := time.Now()
	read := func(position, received uint64) state.Standby {
		now = now.Add(period)
		log = log.add(state.LogPosition{Offset: position}, now, state.MaxCopyLag+period)
		return log.judge(standbyReading{received: received}, now)
	}

	require.Equal(t, state.Standby{}, read(100, 90), "nothing says how old the gap is")
	for range 20 {
		require.Equal(t, state.Standby{Confirmed: true}, read(100, 100), "the primary is idle")
	}
	require.Equal(t, state.Standby{Confirmed: true}, read(200, 100), "a commit is on its way")
	for range state.MaxCopyLag / period {
		require.Equal(t, state.Standby{}, read(200, 100))
	}
	for range 20 {
		require.Equal(t, state.Standby{Behind: true}, read(200, 100))
	}
	require.Less(t, len(log), 10)
	require.Equal(t, state.Standby{Confirmed: true}, read(7, 7), "the log was reset")
}

func TestRedisNeedsItsGoodReplicas(t *testing.T) {
	const info = "role:master\r\nslave0:ip=10.0.0.2,port=6380,state=online,offset=14,lag=0\r\n" +
		"slave1:ip=fd00::3,port=6379,state=wait_bgsave,offset=0,lag=0\r\nmaster_repl_offset:28\r\n"
	r := redisDurability(info)
	require.Zero(t, r.Needed)
	require.EqualValues(t, 28, r.Position.Offset)
	require.Equal(t, []standbyReading{
		{state.Standby{Host: "10.0.0.2", Port: 6380, Acknowledges: true}, 14}, {state.Standby{Host: "fd00::3", Port: 6379}, 0},
	}, r.standbys)
	require.Equal(t, 2, redisDurability(info+"min_slaves_good_slaves:2\r\n").Needed)
	require.Equal(t, 1, redisDurability(info+"min_slaves_good_slaves:0\r\n").Needed)
}

func TestMySQLPositions(t *testing.T) {
	require.Equal(t, state.LogPosition{Log: "b", Offset: 12}, gtidPosition("b", "a:1-90,\nb:1-7:12:tag:1-50,b:1-9"))
	require.Greater(t, binlogPosition("1", "log.bin.000010", "4").Offset, binlogPosition("1", "log.bin.000009", "900000").Offset)
	require.Zero(t, binlogPosition("1", "", "0"), "the binary log is off")
}

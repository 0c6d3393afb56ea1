package main

import (
	"bytes"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

func TestResponseEndsAtReadyForQuery(t *testing.T) {
	row := wire.PG('D', "\x00\x00")
	wrong := wire.PG('E', "SERROR\x00C42601\x00\x00")
	ready := wire.PG('Z', "I")
	in := bytes.NewReader(bytes.Join([][]byte{row, ready, wrong, ready, wrong}, nil))
	require.NoError(t, readAnswer(in))
	require.ErrorContains(t, readAnswer(in), "42601")
	err := readAnswer(in)
	require.ErrorContains(t, err, "42601", "a refused login is not followed by anything")
	require.ErrorIs(t, err, io.EOF)
	require.ErrorContains(t, readAnswer(bytes.NewReader(make([]byte, 5))), "a message of -4 bytes")
}

func TestEarlierRequestDoesNotShowRecovery(t *testing.T) {
	end := time.Now()
	c := &callers{
		answers: []answer{{end.Add(-time.Second), 3 * time.Second}, {end.Add(time.Second), time.Second}, {end.Add(2 * time.Second), 0}},
	}
	took, err := c.servedAgain(end, servedWithin)
	require.NoError(t, err)
	require.Equal(t, 2*time.Second, took)
}

func TestRecoveryLimitAppliesToTheReply(t *testing.T) {
	// The check runs long after the limit, so only the time of the reply can decide.
	end := time.Now().Add(-3 * servedWithin)
	asked := end.Add(servedWithin - time.Second)

	took, err := (&callers{answers: []answer{{asked, time.Second}}}).servedAgain(end, servedWithin)
	require.NoError(t, err)
	require.Equal(t, servedWithin, took)

	_, err = (&callers{answers: []answer{{asked, 2 * time.Second}}}).servedAgain(end, servedWithin)
	require.ErrorContains(t, err, "arrived 11s after the end")

	_, err = (&callers{}).servedAgain(end, servedWithin)
	require.ErrorContains(t, err, "no client of orders")
}

func TestBacklogIsWhatFailedSinceTheLastReply(t *testing.T) {
	end := time.Now()
	ago := func(seconds time.Duration) time.Time { return end.Add(-seconds * time.Second) }
	c := &callers{
		answers: []answer{
			{ago(40), 100 * time.Millisecond},
			{ago(30), time.Second},
			{ago(20), 200 * time.Millisecond},
			{ago(1), 2 * time.Second},
		},
		failures: []failure{{ago(35), io.EOF}, {ago(15), io.EOF}, {ago(10), io.EOF}, {ago(-2), io.EOF}},
	}

	requests, each := c.backlog(end)
	require.Equal(t, 2, requests)
	require.Equal(t, 200*time.Millisecond, each)
}

func TestOnlyFailuresAfterTheEndAreListed(t *testing.T) {
	end := time.Now()
	c := &callers{failures: []failure{
		{end.Add(-time.Second), io.ErrClosedPipe},
		{end.Add(1500 * time.Millisecond), io.EOF},
	}}
	require.Equal(t, []string{`a request 1.5 s after the end failed: "EOF"`}, c.failedSince(end))
}

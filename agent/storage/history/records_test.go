package history

import (
	"log/slog"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/diagnosis/incidents"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/statements/record"
	"github.com/mooring-dev/mooring/agent/storage/recordstore"
)

func archiveWithRecords(t *testing.T) *Archive {
	return New(Config{
		StateDir: t.TempDir(), MaxBytes: 64 << 20, RecordsBytes: 64 << 20, Book: trendbook.NewBook(), Log: slog.New(slog.DiscardHandler),
	})
}

func TestARareRecordDoesNotWaitForTheNextRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := archiveWithRecords(t)
		go newWriter(a).awaitRound(t.Context(), nil)
		filesAfter := func(r record.Record) int {
			r.Time = time.Now()
			a.records.Keep("a", r)
			synctest.Wait()
			files, err := filepath.Glob(a.cfg.recordsDir() + "/*/*")
			require.NoError(t, err)
			return len(files)
		}

		require.Zero(t, filesAfter(record.Record{Kind: record.KindSlow}))
		require.Equal(t, 2, filesAfter(record.Record{Kind: record.KindDDL, Class: record.KindDDL, Drops: true}))
		require.Equal(t, 2, filesAfter(record.Record{Kind: record.KindPrivilege, Class: record.KindPrivilege}), "flushes are limited")
		time.Sleep(urgentPause)
		synctest.Wait()
		require.Equal(t, 3, filesAfter(record.Record{Kind: record.KindSlow}))
	})
}

func TestSearchesDoNotDelayTheHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := archiveWithRecords(t)
		a.cfg.Incidents = func(string) []incidents.Incident { return nil }
		for range maxSearches {
			a.searches <- struct{}{}
		}

		start := time.Now()
		_, err := a.Read(t.Context(), Query{From: start.Add(-time.Hour), To: start})
		require.NoError(t, err)
		require.Zero(t, time.Since(start))
	})
}

func TestASearchBlamesTheDiskOnlyIfThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := archiveWithRecords(t)
		a.records.Keep("a", record.Record{Time: time.Now(), Kind: record.KindSlow})
		reasonWithReadersBusyFor := func(d time.Duration) string {
			for range maxSearches {
				a.searches <- struct{}{}
				time.AfterFunc(d, func() { <-a.searches })
			}
			q := recordstore.Query{Key: "a", Since: time.Now().Add(-time.Hour), Until: time.Now().Add(time.Hour)}
			return a.SearchRecords(t.Context(), q).Gaps[0].Reason
		}

		require.Equal(t, agentpb.GapUnsearched, reasonWithReadersBusyFor(readTimeout-time.Second))
		require.Equal(t, agentpb.GapUnreadable, reasonWithReadersBusyFor(time.Hour))
	})
}

func TestRecordsKeepTheirInstanceAfterAnEarlyKill(t *testing.T) {
	n := newNode(t, t.TempDir())
	n.cfg.RecordsBytes = 64 << 20
	n.start(n.cfg)

	n.seconds = 1 // the next round is four seconds away
	n.run(2 * time.Second)
	n.records.Keep(key, record.Record{Time: n.now, Kind: record.KindDDL, Class: record.KindDDL, Drops: true})
	n.flushUrgent(n.now)

	n.now = n.now.Add(time.Minute)
	n.start(n.cfg)
	require.Len(t, n.Identities(), 1, "a search can find the records, even if the pod has ended")
	require.Equal(t, "orders-0", n.Identities()[0].Owner.Pod)

	n.run(time.Second)
	require.Equal(t, night, n.Identities()[0].First, "the agent's downtime does not precede the instance")

	n.restart()
	n.wait(Retention + 2*day)
	require.Empty(t, n.Identities(), "the instance expires with its records")
}

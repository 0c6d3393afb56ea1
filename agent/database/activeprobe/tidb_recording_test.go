package activeprobe

import (
	"database/sql"
	"encoding/json"
	"flag"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

var recordTiDB = flag.String("record-tidb", "", "HOST:PORT of a disposable TiDB from which to record testdata/tidb")

// recordedAnswer is a real server's answer to one statement. The columns of a row are separated by tabs.
type recordedAnswer struct {
	Statement string
	Error     uint16   `json:",omitempty"`
	Rows      []string `json:",omitempty"`
}

// tidbAnswers returns what TiDB has answered to read in this test. For the recording, each of sessions runs as root
// on a connection that stays open, and the probe's account starts with PROCESS.
func tidbAnswers(t *testing.T, read func(tidb), sessions ...string) saying {
	file := "testdata/tidb/" + strings.ReplaceAll(strings.TrimPrefix(t.Name(), "TestTiDB"), "/", "-") + ".json"
	if *recordTiDB != "" {
		startTiDBSessions(t, sessions)
		data, err := json.MarshalIndent(recordAnswers(t, read), "", " ")
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(file, append(data, '\n'), 0o644))
	}

	data, err := os.ReadFile(file)
	require.NoError(t, err)
	var recorded []recordedAnswer
	require.NoError(t, json.Unmarshal(data, &recorded))
	says := saying{}
	for _, r := range recorded {
		answer := table{number: r.Error}
		for _, row := range r.Rows {
			answer.rows = append(answer.rows, strings.Split(row, "\t"))
		}
		says[r.Statement] = answer
	}
	return says
}

func startTiDBSessions(t *testing.T, sessions []string) {
	const setup = `DROP TABLE IF EXISTS account; CREATE TABLE account (id int PRIMARY KEY, balance int);
INSERT INTO account VALUES (1, 0), (2, 0), (3, 0); DROP USER IF EXISTS mooring; CREATE USER mooring;
GRANT PROCESS ON *.* TO mooring; FLUSH CLIENT_ERRORS_SUMMARY`
	var running sync.WaitGroup
	var pools []*sql.DB
	for _, script := range append([]string{setup}, sessions...) {
		pool, err := sql.Open("mysql", "root@tcp("+*recordTiDB+")/test")
		require.NoError(t, err)
		pools = append(pools, pool)
		running.Go(func() {
			for statement := range strings.SplitSeq(script, ";") {
				_, _ = pool.Exec(statement) // some are meant to fail
			}
		})
		time.Sleep(2 * time.Second)
	}

	t.Cleanup(func() {
		for _, pool := range pools {
			require.NoError(t, pool.Close())
		}
		running.Wait()
	})
}

func recordAnswers(t *testing.T, read func(tidb)) (all []recordedAnswer) {
	raw, err := net.Dial("tcp", *recordTiDB)
	require.NoError(t, err)
	conn := newLimitedConn(raw)
	s, err := connectMySQL(conn, Target{}, &Login{Username: "mooring"})
	require.NoError(t, err)
	defer s.Close()
	conn.onWrite = func(request []byte) {
		_, text := statementIn(state.WireMySQL, request)
		all = append(all, recordedAnswer{Statement: string(text)})
	}
	read(tidb{s})
	conn.onWrite = nil
	for i := range all {
		names, rows, err := s.rows(all[i].Statement)
		if err != nil {
			_, err = fmt.Sscanf(asFailure(err).Detail, "error %d", &all[i].Error)
			require.NoError(t, err)
			continue
		}
		for _, row := range append([][]string{names}, rows...) {
			all[i].Rows = append(all[i].Rows, strings.Join(row, "\t"))
		}
	}
	return all
}

// replayTiDB returns a session in which any statement that was not recorded fails.
func replayTiDB(t *testing.T, says saying) tidb {
	s, err := connectMySQL(served(t, speakMySQL("8.0.11-TiDB", says)), Target{}, &Login{Username: "mooring"})
	require.NoError(t, err)
	t.Cleanup(s.Close)
	return tidb{s}
}

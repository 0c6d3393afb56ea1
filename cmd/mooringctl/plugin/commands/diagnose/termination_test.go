package diagnose

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/client-go/rest"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/controller/api/query"
)

func TestErrorLinesHaveNoValues(t *testing.T) {
	const same = "="
	for _, c := range [][2]string{
		{`[7] PANIC:  could not write to file "pg_wal/xlogtemp.7": No space left on device`, same},
		{`[1] LOG:  server process (PID 93) was terminated by signal 9: Killed`, same},
		{`[1] user=app,db=shop FATAL:  out of memory`, same},
		{`[ERROR] mysqld got signal 11 ;`, same},
		{`1:M 01 Jan 2027 # Can't open the append-only file: Permission denied`, same},
		{`[1] LOG:  invalid value for parameter "port": "secret"`, `[1] LOG: invalid value for parameter "port": …`},
		{`[ERROR] Slave SQL: Duplicate entry 'o'secret' for key 'a'`, `[ERROR] Slave SQL: Duplicate entry …`},
		{`[ERROR] failed: update t set pin = 1234`, `[ERROR] failed: …`},
		{`FATAL:  no route to postgres://a:secret@b`, `FATAL: no route to postgres…`},
		{"[1] DETAIL:  Failed process was running: select 'fatal\n\tpanic secret'", ""},
		{`initdb: error: directory "/data" exists but is not empty`, same},
		{`[ERROR] unknown variable 'old-option=secret'.`, `[ERROR] unknown variable 'old-option…`},
		{`[9] FATAL:  role "root" does not exist`, ""},
		{`[9] ERROR:  fatal secret`, ""},
		{`[9] LOG:  statement: call pay(1234) -- fatal`, ""},
		{`Query (0x7f): call fatal(1234)`, ""},
		{`{"s":"F","msg":"Fatal assertion","attr":{"doc":"secret"}}`, "[ERROR] Fatal assertion"},
		{`{"s":"I","msg":"Slow query","attr":{"filter":"fatal secret"}}`, ""},
		{`{"level":"info","msg":"record","record":{"error_severity":"PANIC","message":"no WAL","query":"secret"}}`, "PANIC: no WAL"},
		{"FATAL: \x1b[2J\r\u009b", "FATAL: [2J "},
	} {
		if c[1] == same {
			c[1] = strings.ReplaceAll(c[0], "  ", " ")
		}
		require.Equal(t, c[1], strings.Join(errorLines(c[0]+"\n"), "\n"))
	}
	require.Equal(t, "PANIC: a", errorLines("PANIC: a\n" + strings.Repeat("FATAL: b\nFATAL: c\n", 9))[0])
}

func TestTheLogIsReadWithTheUsersCredentials(t *testing.T) {
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer owner" {
			w.WriteHeader(http.StatusForbidden)
		} else if r.URL.Path == "/api/v1/namespaces/shop/pods/orders-0/log" && r.FormValue("previous") == "true" {
			fmt.Fprintln(w, "LOG:  starting\nPANIC:  no checkpoint")
		}
	}))
	defer api.Close()
	for token, want := range map[string]string{"owner": ":\n  PANIC: no checkpoint\n", "guest": "permission to get pods/log"} {
		r := &request{session: &plugin.Session{Namespace: "shop", Config: &rest.Config{Host: api.URL, BearerToken: token}}}
		exit := &query.Termination{Pod: "orders-0", Container: "pg", Reason: "Error", ExitCode: 134, Previous: true}
		r.addLogs(t.Context(), &query.Reply{Instances: []query.Instance{{}, {Termination: exit}}})
		require.Regexp(t, "(?s)Error, exit code 134.*"+want, r.termination(exit))
	}
}

func TestAnEndedServerIsNotFreeOfProblems(t *testing.T) {
	in := query.Instance{Termination: &query.Termination{}}
	in.Diagnosis.Value = &agentpb.DiagnoseReply{Explain: &agentpb.ExplainReply{Checked: []string{"CPU"}}}
	r := &request{Client: &plugin.Client{}, session: &plugin.Session{}}
	require.Contains(t, r.diagnosis(&query.Reply{Instances: []query.Instance{in}})[1], "no other problems")
}

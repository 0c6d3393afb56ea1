package diagnose_test

import (
	"encoding/csv"
	"encoding/json"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/timestamppb"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// withRecords has a number of records, of which each three ended at the same time.
func withRecords(t *testing.T, n int, user string) *plugintest.Cluster {
	c := plugintest.NewCluster(t, interceptor.Funcs{})
	c.Records = func(spec v1alpha1.DiagnosticQuerySpec) (reply query.Records) {
		first, _ := strconv.Atoi(spec.Records.Cursor) // it is empty on the first page
		next := min(n, first+int(spec.Records.Limit))
		for i := first; i < next; i++ {
			x := &agentpb.Record{
				Time: timestamppb.New(time.Unix(1e9-int64(i/3), 0)),
				User: user,
				Rows: uint64(i),
				Tags: map[string]string{"route": user},
			}
			reply.Records = append(reply.Records, query.Record{Member: "orders-0", Record: query.Message[*agentpb.Record]{Value: x}})
		}

		if !spec.Records.Uncounted {
			reply.Matched = uint64(n)
		}
		if next < n {
			reply.Next = strconv.Itoa(next)
		}

		reply.Members = []query.SearchedMember{{Name: "orders-0", Notes: []string{"something is missing"}}}
		return reply
	}
	return c
}

func TestRecordsAreExportedInPagesAndStayText(t *testing.T) {
	const n = 2*v1alpha1.MaxRecords + 100
	out, _, err := withRecords(t, n, "=cmd()\x1b[2J;+1\n").Run(t.Context(), "records", "--limit=9999", "-o", "csv")
	require.NoError(t, err)
	rows, err := csv.NewReader(strings.NewReader(out)).ReadAll()
	require.NoError(t, err)
	require.Len(t, rows, 1+n+2, "each record once, and the notes")
	require.Contains(t, rows[1], "'=cmd()?[2J;'+1?")
	require.Contains(t, rows[1+n], "4100 records match")
	require.Contains(t, rows[2+n], "orders-0: something is missing")

	for _, format := range []string{"", "wide"} {
		out, _, err = withRecords(t, 60, "a\x1b[2J\u202e").Run(t.Context(), "records", "--output="+format)
		require.NoError(t, err)
		require.Regexp(t, `(?s)a\?\[2J\?.*60 records match, of which 50 are shown.*something is missing`, out)
		require.NotContains(t, out, "\x1b")
	}
}

func TestRecordsRejectsABadSearchAndFailsForAMissingMember(t *testing.T) {
	c := plugintest.NewCluster(t, interceptor.Funcs{})
	c.Records = func(v1alpha1.DiagnosticQuerySpec) query.Records {
		return query.Records{Members: []query.SearchedMember{{Name: "orders-1", Error: "no agent"}}}
	}
	for flag, message := range map[string]string{
		"--digest=select 1":                "not SQL",
		"--trace-id=12":                    "32 hexadecimal",
		"--tag=route":                      "NAME=VALUE",
		"--kind=fast":                      "one of slow",
		"--group-by=table,table":           "only once",
		"--group-by=day":                   "tag:NAME",
		"--limit=0":                        "--limit",
		"--execution=2027-01-01T00:00:00Z": "its pod",
		"--slowest":                        "orders-1 was not searched: no agent",
	} {
		_, _, err := c.Run(t.Context(), "records", flag)
		require.ErrorContains(t, err, message, flag)
	}
}

func TestEachPageOfAnExportHasTheGivenPeriod(t *testing.T) {
	c := withRecords(t, v1alpha1.MaxRecords+1, "ann")
	page := c.Records
	ends := []int64{}
	c.Records = func(spec v1alpha1.DiagnosticQuerySpec) query.Records {
		reply := page(spec)
		reply.To = spec.At.Time
		ends = append(ends, spec.At.Unix())
		return reply
	}
	_, _, err := c.Run(t.Context(), "records", "--limit=9999", "--at=1h", "-o", "csv")
	require.NoError(t, err)
	require.Equal(t, []int64{ends[0], ends[0]}, ends)
}

func TestRecordsFailsForAGapOnAnyPage(t *testing.T) {
	c := withRecords(t, v1alpha1.MaxRecords+1, "ann")
	page := c.Records
	c.Records = func(spec v1alpha1.DiagnosticQuerySpec) query.Records {
		reply := page(spec)
		if spec.Records.Cursor != "" {
			reply.Members[0].Incomplete = true
			reply.Members[0].Gaps = []query.Message[*agentpb.RecordGap]{{Value: &agentpb.RecordGap{Reason: agentpb.GapDamaged}}}
		}
		return reply
	}
	out, _, err := c.Run(t.Context(), "records", "--limit=9999", "-o", "csv")
	require.ErrorContains(t, err, "may lack matching records of orders-0")
	require.Contains(t, out, "a file is corrupt")
}

func TestJSONAndYAMLEscapeWhatControlsATerminal(t *testing.T) {
	const user = "报表\u009b2J\u202e \x01\u202e\\x01\u200b\ufeff\U000e0041"
	for _, format := range []string{"json", "yaml"} {
		out, _, err := withRecords(t, 1, user).Run(t.Context(), "records", "-o", format)
		require.NoError(t, err)
		require.NotRegexp(t, `[\x{80}-\x{9f}\p{Cf}]`, out)
		require.Contains(t, out, "报表")

		text := []byte(out)
		if format == "yaml" {
			text, err = yaml.YAMLToJSON(text)
			require.NoError(t, err)
		}
		var reply query.Records
		require.NoError(t, json.Unmarshal(text, &reply))
		require.Equal(t, user, reply.Records[0].Record.Value.GetUser(), format)
	}
}

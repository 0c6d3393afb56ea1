package rpc

import (
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// templatesToPB sends each digest's text only once, shortened to text bytes.
func templatesToPB(all []state.Template, text int) (out []*agentpb.CountedTemplate) {
	sent := map[string]bool{}
	for _, t := range all {
		r := &agentpb.CountedTemplate{
			Id: t.ID, Since: timeToPB(t.Since), Calls: t.Calls, Commits: t.Commits, Rollbacks: t.Rollbacks,
			Statements: t.Statements, Busy: durationpb.New(t.Busy), Idle: durationpb.New(t.Idle),
		}
		for _, s := range t.Steps {
			step := &agentpb.CountedStep{Digest: s.Digest, Calls: s.Calls, Busy: durationpb.New(s.Busy), Idle: durationpb.New(s.Idle)}
			if !sent[s.Digest] {
				step.Text = sqltext.Shorten(sanitizeUTF8(s.Text), text)
				sent[s.Digest] = true
			}
			r.Steps = append(r.Steps, step)
		}
		out = append(out, r)
	}
	return out
}

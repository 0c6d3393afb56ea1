package monitor

import (
	"fmt"
	"strconv"
	"time"

	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/agent/statements/digest"
	"github.com/mooring-dev/mooring/agent/statements/sample"
	"github.com/mooring-dev/mooring/bpf/probe"
)

// Samples returns the texts from which statements are planned.
func (re *Records) Samples() *sample.Store { return &re.samples }

// DigestText returns the normalized text of a digest in the table, or "".
func (pr *Probe) DigestText(id, digest string) string {
	key, err := strconv.ParseUint(digest, 16, 64)
	if err != nil || pr.digests == nil {
		return ""
	}
	kept, _ := pr.digests.Keep(id, 0, key)
	return kept.Text
}

// watchSamples enables samples for the servers that may be planned. A plan names what a text does, so it is hidden with it.
func (mo *Monitor) watchSamples(servers []digest.Server) {
	var ids []string
	for i := range servers {
		s := &servers[i]

		s.Samples = mo.Planned != nil && mo.Planned(s.ID) && !s.NoText && !s.Off
		if s.Samples {
			ids = append(ids, s.ID)
		}
	}
	mo.records.samples.Watch(ids)
}

// sample keeps a text that the digest table has just received.
func (e events) sample(t *probe.Text, decoded []byte) {
	d := sqltext.MySQL
	if t.Protocol == probe.ProtocolPostgres {
		d = sqltext.PostgreSQL
	} else if t.Protocol != probe.ProtocolMySQL {
		return
	}
	if e.samples == nil || len(t.Text) == 0 || !e.samples.Enabled(t.ID) {
		return
	}

	add := func(digest string, text []byte) {
		evicted := e.samples.Add(t.ID, digest, time.Now(), func() sample.Sample {
			x := sample.Of(d, text, t.Truncated)
			who := e.records.Identity(t.ID, t.Connection, t.Client)
			x.Database = who.Database
			x.User = who.User
			x.Prepared = t.Prepared
			return x
		})
		for _, lost := range evicted {
			e.digests.SampleLost(t.ID, lost)
		}
	}
	text := t.Text
	if decoded != nil {
		text = decoded
	}

	parts := dialect(d).complete().Split(text)
	if len(parts) == 0 || t.Truncated {
		add(e.digests.Describe(t.ID, 0, t.Hash).Digest, text)
		return
	}

	for _, part := range parts {
		add(fmt.Sprintf("%016x", dialect(d).complete().Key(part)), part)
	}
}

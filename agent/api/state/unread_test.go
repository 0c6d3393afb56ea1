package state

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestUnreadRequestsAreClassified(t *testing.T) {
	digests := func(unsampled, none uint64) []Digest {
		return []Digest{
			{ID: DigestUnsampled, Duration: Distribution{Count: unsampled}},
			{ID: DigestNone, Duration: Distribution{Count: none}},
		}
	}
	other := []Operation{{Name: "other", Count: 100}, {Name: "ping", Count: 30}}
	for name, c := range map[string]struct {
		wire       Wire
		operations []Operation
		digests    []Digest
		digestsOff bool
		want       Unread
	}{
		"TLS":                      {WireRedis, []Operation{{Name: "tls", Count: 7}}, nil, false, Unread{Encrypted: 7}},
		"MySQL compression":        {WireMySQL, other, digests(100, 30), false, Unread{Compressed: 100}},
		"MySQL unknown keyword":    {WireMySQL, other, digests(0, 30), false, Unread{}},
		"MongoDB compression":      {WireMongoDB, other, digests(0, 130), false, Unread{Compressed: 100}},
		"MongoDB unknown command":  {WireMongoDB, other, digests(0, 30), false, Unread{}},
		"prepared before":          {WirePostgreSQL, other, digests(100, 30), false, Unread{Textless: 100}},
		"digests are switched off": {WirePostgreSQL, other, digests(100, 30), true, Unread{}},
	} {
		var counter UnreadCounter
		require.Equal(t, c.want, counter.Update(c.wire, c.operations, c.digests, c.digestsOff), name)
		require.Equal(t, c.want, counter.Update(c.wire, c.operations, c.digests, c.digestsOff), "%s, unchanged", name)
	}
}

func TestOldUnsampledTextsDoNotMakeLaterRequestsCompressed(t *testing.T) {
	var counter UnreadCounter
	digests := []Digest{{ID: DigestUnsampled, Duration: Distribution{Count: 500}}}
	counter.Update(WireMySQL, []Operation{{Name: "select", Count: 500}}, digests, false)
	got := counter.Update(WireMySQL, []Operation{{Name: "select", Count: 500}, {Name: "other", Count: 40}}, digests, false)
	require.Equal(t, Unread{Textless: 500}, got)
	require.False(t, got.HidesErrors(540))
}

func TestTextlessStatementsOfPipelinesCountAsAShareOfRequests(t *testing.T) {
	var counter UnreadCounter
	operations := []Operation{{Name: "read", Count: 100, Statements: 1000}}
	digests := []Digest{{ID: DigestUnsampled, Duration: Distribution{Count: 150}, Batched: 50}}
	require.Equal(t, Unread{Textless: 20}, counter.Update(WireRedis, operations, digests, false))
}

package diagnosis

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"math"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// recordCursor is where a page of records has ended. Pages are sorted by duration if requested, then by their end, by
// member, and in the member's own order.
type recordCursor struct {
	// Since and Until keep the period of the first page.
	Since time.Time
	Until time.Time

	End      time.Time
	Duration time.Duration
	Member   string
	// Ties counts the records of Member with that end and duration on all pages so far.
	Ties uint32
	// Share is the largest number of records that one member had on the page.
	Share uint32
}

// parseCursor returns nil for the first page.
func parseCursor(text string) (*recordCursor, error) {
	if text == "" {
		return nil, nil
	}

	invalid := errors.New("the cursor is invalid: start again from the first page")

	data, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil {
		return nil, invalid
	}

	var c recordCursor
	err = json.Unmarshal(data, &c)
	if err != nil {
		return nil, invalid
	}

	return &c, nil
}

func (c *recordCursor) String() string {
	data, _ := json.Marshal(c) // the times come from protobuf messages, which have the same range
	return base64.RawURLEncoding.EncodeToString(data)
}

// narrow makes the request for one member continue at the cursor.
func (c *recordCursor) narrow(r *agentpb.SearchRecordsRequest, member string) {
	if c == nil {
		return
	}

	r.After = &agentpb.RecordPosition{End: timestamppb.New(c.End), Duration: durationpb.New(c.Duration)}
	switch {
	case member < c.Member:
		r.After.Ties = math.MaxUint32
	case member == c.Member:
		r.After.Ties = c.Ties
	}

	// In an export, each member sends a little more than the busiest had on the last page, instead of a whole page.
	// If that is too few, the page is shorter, and the next request is larger.
	if r.GetUncounted() {
		const least = 16
		r.Limit = min(r.GetLimit(), c.Share+c.Share/2+least)
	}
}

// cursorAfter returns the cursor at the end of a page, which has at least one record.
func cursorAfter(previous *recordCursor, page *query.Records, slowest bool) *recordCursor {
	last := page.Records[len(page.Records)-1]
	next := &recordCursor{Since: page.From, Until: page.To, End: last.End(), Duration: last.Duration(), Member: last.Member}

	isTie := func(member string, end time.Time, duration time.Duration) bool {
		return member == next.Member && end.Equal(next.End) && (!slowest || duration == next.Duration)
	}
	if previous != nil && isTie(previous.Member, previous.End, previous.Duration) {
		next.Ties = previous.Ties
	}

	shares := map[string]uint32{}
	for _, r := range page.Records {
		shares[r.Member]++
		next.Share = max(next.Share, shares[r.Member])

		if isTie(r.Member, r.End(), r.Duration()) {
			next.Ties++
		}
	}

	return next
}

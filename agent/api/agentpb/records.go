package agentpb

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// The dimensions of SearchRecordsRequest.GroupBy. A tag's is "tag:" and its name.
const (
	ByKind        = "kind"
	ByDigest      = "digest"
	ByUser        = "user"
	ByClient      = "client"
	ByDatabase    = "database"
	ByApplication = "application"
	ByTable       = "table"
	ByError       = "error"
	ByRule        = "rule"
)

// MaxDimensions limits SearchRecordsRequest.GroupBy.
const MaxDimensions = 4

// AnyRule as RecordFilter.Rule selects the matches of all audit rules.
const AnyRule = "*"

// RecordDimensions returns those other than tags.
func RecordDimensions() []string {
	return []string{ByKind, ByDigest, ByUser, ByClient, ByDatabase, ByApplication, ByTable, ByError, ByRule}
}

// StoredKinds returns the values of RecordFilter.Kinds.
func StoredKinds() []string {
	return []string{"slow", "failed", "ddl", "drop", "privilege", "refused", "transaction", "read", "write", "statement"}
}

var (
	digestStart  = regexp.MustCompile(`^([0-9a-f]{0,16}|other|unsampled|tls|none|batch)$`)
	traceID      = regexp.MustCompile(`^([0-9a-f]{32})?$`)
	tagDimension = regexp.MustCompile(`^tag:[\w.-]+$`)
)

// CheckSearch validates a filter and its dimensions. Its errors repeat no value that could be SQL or name a person.
func CheckSearch(f *RecordFilter, groupBy []string) error {
	isUnknown := func(by string) bool { return !slices.Contains(RecordDimensions(), by) && !tagDimension.MatchString(by) }
	_, _, isClient := ParseClient(f.GetClient())
	switch {
	case slices.ContainsFunc(f.GetKinds(), func(kind string) bool { return !slices.Contains(StoredKinds(), kind) }):
		return fmt.Errorf("the kind must be one of %s", strings.Join(StoredKinds(), ", "))
	case len(groupBy) > MaxDimensions || slices.ContainsFunc(groupBy, isUnknown):
		return fmt.Errorf("records can be grouped by up to %d of %s and tag:NAME", MaxDimensions, strings.Join(RecordDimensions(), ", "))
	case len(slices.Compact(slices.Sorted(slices.Values(groupBy)))) < len(groupBy):
		return errors.New("records can be grouped by each dimension only once")
	case len(f.GetGroup()) > MaxDimensions || slices.ContainsFunc(slices.Collect(maps.Keys(f.GetGroup())), isUnknown):
		return fmt.Errorf("a group can have up to %d of %s and tag:NAME", MaxDimensions, strings.Join(RecordDimensions(), ", "))
	case !f.isSmall():
		return fmt.Errorf("a filter can have up to %d kinds and tags, and %d characters in each value", maxFilterItems, maxFilterValue)
	case !digestStart.MatchString(f.GetDigest()):
		return errors.New("the digest must be the hexadecimal ID of a statement, or its start, not SQL")
	case !traceID.MatchString(f.GetTraceId()):
		return errors.New("the trace ID must be 32 hexadecimal digits, or a whole traceparent")
	case !isClient:
		return errors.New("the client must be an IP address, an address with a port, or a network such as 10.2.0.0/16")
	case f.GetMinDuration().AsDuration() < 0:
		return errors.New("the shortest duration must not be negative")
	}
	return nil
}

// These are the limits of a DiagnosticQuery, which also hold for the web UI and the node's socket.
const (
	maxFilterItems = 16
	maxFilterValue = 256
)

func (f *RecordFilter) isSmall() bool {
	if len(f.GetKinds()) > maxFilterItems || len(f.GetTags()) > maxFilterItems {
		return false
	}

	values := []string{f.GetUser(), f.GetTable(), f.GetCode(), f.GetRule(), f.GetDatabase(), f.GetApplication()}
	values = slices.AppendSeq(values, maps.Values(f.GetGroup()))
	for name, value := range f.GetTags() {
		values = append(values, name, value)
	}
	return !slices.ContainsFunc(values, func(value string) bool { return utf8.RuneCountInString(value) > maxFilterValue })
}

// ParseClient reads RecordFilter.Client. The network is invalid for an empty text, and the port 0 for any.
func ParseClient(text string) (network netip.Prefix, port uint16, ok bool) {
	address, err := netip.ParseAddr(text)
	if withPort, portErr := netip.ParseAddrPort(text); portErr == nil {
		address = withPort.Addr()
		port = withPort.Port()
		err = nil
	}

	address = address.Unmap()
	if err == nil {
		return netip.PrefixFrom(address, address.BitLen()), port, true
	}

	network, err = netip.ParsePrefix(text)
	return network, 0, err == nil || text == ""
}

// TraceIDOf returns the trace ID in a W3C traceparent. It returns any other text in lower case.
func TraceIDOf(text string) string {
	text = strings.ToLower(strings.TrimSpace(text))
	if parts := strings.Split(text, "-"); len(parts) == 4 {
		return parts[1]
	}
	return text
}

// Values of RecordGap.Reason, besides those of a Record.
const (
	// GapUnmonitored is the time before an instance's history starts on its node, and GapOff means that its statements
	// are not monitored.
	GapUnmonitored = "unmonitored"
	GapOff         = "off"
	// GapSize means that newer records have replaced them.
	GapSize = "size"
	// GapRate means that they arrived too fast, and GapDisk that the disk took none.
	GapRate = "rate"
	GapDisk = "disk"
	// GapDamaged means that a file is corrupt, and GapUnreadable that the disk fails or does not respond.
	GapDamaged    = "damaged"
	GapUnreadable = "unreadable"
	// GapUnsearched means that the search ran out of time.
	GapUnsearched = "unsearched"
	// GapTextless means that the search needs tables, which were hidden or removed with the statement texts.
	GapTextless = "textless"
)

// Values of RecordGap.Kind that are no kind of a record.
const (
	// CategoryRule has the matches of audit rules.
	CategoryRule = "rule"
	// These are routine changes: the DDL of temporary tables, and what an application repeats all day.
	CategoryTemporary = "temporary"
	CategoryRepeated  = "repeated"
)

// impossibleKinds has the values of RecordFilter.Kinds that no record in a category of the store can match.
var impossibleKinds = map[string][]string{
	"slow":            {"failed", "refused", "ddl", "drop", "privilege"},
	"failed":          {"slow", "refused", "transaction"},
	CategoryRule:      {"refused"},
	"refused":         {"slow", "failed", "ddl", "drop", "privilege", "transaction", "read", "write", "statement"},
	"ddl":             {"failed", "refused", "drop", "privilege", "read", "write", "statement"},
	"drop":            {"failed", "refused", "privilege"},
	"privilege":       {"failed", "refused", "ddl", "read", "write", "statement"},
	CategoryTemporary: {"failed", "refused", "privilege"},
	CategoryRepeated:  {"failed", "refused"},
}

// MayMatch reports whether the filter can select a record of a category, as in RecordGap.Kind.
func (f *RecordFilter) MayMatch(category string) bool {
	if f.GetRule() != "" && slices.Contains([]string{"slow", "failed", "refused", CategoryTemporary}, category) {
		return false
	}

	isPossible := func(kind string) bool { return !slices.Contains(impossibleKinds[category], kind) }
	return len(f.GetKinds()) == 0 || slices.ContainsFunc(f.GetKinds(), isPossible)
}

// Affects reports whether the answer to a filter is incomplete because of the gap. The time before the first
// record is no part of an answer, and a search for DROPs is not about temporary tables.
func (g *RecordGap) Affects(f *RecordFilter) bool {
	switch {
	case g.GetReason() == GapUnmonitored:
		return false
	case g.GetReason() == "cut": // the statements have no records, unless a rule matches them
		return f.GetRule() != "" || f.GetTable() != ""
	case g.GetKind() == CategoryTemporary && slices.Equal(f.GetKinds(), []string{"drop"}):
		return false
	}
	return f.MayMatch(g.GetKind())
}

// TagDimensions returns the dimensions of a load that are business tags, sorted.
func TagDimensions(load []*SessionLoad) (all []string) {
	for _, l := range load {
		if tagDimension.MatchString(l.GetDimension()) {
			all = append(all, l.GetDimension())
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

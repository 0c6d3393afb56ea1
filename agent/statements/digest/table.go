package digest

import (
	"fmt"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// Reserved digest numbers, which match those in package probe. The kernel assigns all of them except
// NumberOther. Regular digests are numbered from FirstNumber.
const (
	NumberNone      uint32 = 1
	NumberTLS       uint32 = 2
	NumberUnsampled uint32 = 3
	NumberOther     uint32 = 4
	NumberBatch     uint32 = 5
	FirstNumber     uint32 = 16
)

// DefaultTop and MaxTop are the default and maximum number of digests that an instance shows by total
// time.
const (
	DefaultTop = 100
	MaxTop     = state.MaxTop
)

// Sticky is the minimum time that a recurring digest stays in the top list.
const Sticky = 30 * time.Minute

const (
	// extraSlots is the number of extra slots for the digests with the most errors. The digests with the
	// longest statements get the same number.
	extraSlots = 20
	// maxNumbers limits the digests per instance, and maxNodeNumbers is the default per node.
	maxNumbers     = 1000
	maxNodeNumbers = 12000
	// maxText is the maximum length of a normalized text, in bytes.
	maxText = 1024
	// idleAfter is the idle time after which any new key can replace a digest.
	idleAfter = 10 * time.Minute
	// replaceAfter is the idle time after which a key that was seen twice can replace a digest, even if that has
	// not stopped.
	replaceAfter = time.Minute
	// pollEvery is how often a full table looks for room for the texts that the kernel counts as "other".
	pollEvery = 10 * time.Second
	// maxReplaced is how many digests are evicted together for a recurring key, because the search is
	// expensive.
	maxReplaced = 16
)

// Kernel is the part of the statement probe that counts statements by digest number.
type Kernel interface {
	// MapText maps a text hash to a digest number and to the text's audit classes.
	MapText(id string, hash uint64, number uint32, holds state.Audit) error
	// Digests returns all of a server's counters.
	Digests(id string) ([]Counts, error)
	// DropDigest removes a digest number and returns its final counts.
	DropDigest(id string, number uint32) (Counts, error)
}

// incrementalKernel is a Kernel that can return only those counters of a server that have changed since its last call.
type incrementalKernel interface {
	ChangedDigestsOf(id string) ([]Counts, error)
}

// Counts is what the kernel counted under one number.
type Counts struct {
	Number       uint32
	Errors, Rows uint64
	// Sum is the total duration of the statements.
	Sum time.Duration
	// Native counts statements by Prometheus native histogram bucket (schema 1).
	Native map[int]uint64
	// Batched, Abandoned, Time and Idle are as in state.Digest.
	Batched, Abandoned uint64
	Time               state.TimeSplit
	Idle               time.Duration
}

func (k *Counts) counts() *counts {
	c := &counts{errors: k.Errors, rows: k.Rows, sum: k.Sum, batched: k.Batched, abandoned: k.Abandoned, split: k.Time}
	c.idle = k.Idle
	for i, n := range k.Native {
		c.buckets.add(min(max(i, lowestBucket), highestBucket), n)
	}
	return c
}

// Lexer analyzes statement texts of one dialect. It must not retain them.
type Lexer interface {
	// Key returns the same value for texts that differ only in literals, case and whitespace.
	Key(text []byte) uint64
	// AppendNormalized appends the text without literals, at most limit bytes.
	AppendNormalized(dst, text []byte, limit int) []byte
	// Sensitive reports whether the text can contain a secret, as CREATE USER does.
	Sensitive(text []byte) bool
	// Privileges reports whether the statement changes permissions.
	Privileges(text []byte) bool
	// Holds returns the audit classes of all statements in the text, or AuditAll if they cannot be
	// determined.
	Holds(text []byte) state.Audit
	// Redact returns what to publish of a normalized text that is Pending or Rejected, and of one that is Undisputed.
	Redact(normalized string) (outline, guarded string)
	// Unterminated reports whether the text ends inside quotes, although it is complete.
	Unterminated(text []byte) bool
	// Evidence returns what an error code shows about the text of the statement.
	Evidence(code string) Evidence
}

// Server contains the digest settings of one instance.
type Server struct {
	ID    string
	Lexer Lexer
	// WholeLexer, if set, is used for texts that are not truncated. It can reject interpretations of the
	// quoting rules that leave a string unterminated.
	WholeLexer Lexer
	// Off disables digests. All statements with a text count as "other" or "unsampled".
	Off bool
	// Top is the number of digests to show, from 0 (none) to MaxTop.
	Top int
	// NoText omits statement texts from all output, including the state that is saved for the next
	// agent.
	NoText bool
	// TLSText is true while statements inside TLS are read. Turning it off drops the digests, and so their texts.
	TLSText bool
	// Samples is true while the caller keeps texts. Turning it on drops the digests, so that their texts arrive again.
	Samples bool
	// FoldTables gives SQL statements one digest if they differ only in the numbers of their tables.
	FoldTables bool
	// Audit is the set of audited classes. See Table.Audited.
	Audit state.Audit
	// Rules makes the kernel report the statements with their tables, if it audits HoldsRuleTable.
	Rules state.AuditRules
	// Changes makes it report each statement that changes the schema or permissions, even without an audit.
	Changes bool
}

// Stats contains the counters of a Table since its creation.
type Stats struct {
	// Texts and Records count the calls of Table.Text and Table.Count.
	Texts, Records uint64
	// Overflowed counts the texts that were assigned to "other" because the table was full.
	Overflowed uint64
	// Evicted counts the digests that were removed to free capacity.
	Evicted uint64
	// KernelFull counts the kernel calls that failed because a map was full. KernelErrors counts all
	// other failed calls.
	KernelFull, KernelErrors uint64
	// Numbers is the current number of digests. Shown is how many of them are in a top list.
	Numbers, Shown int
}

// Table contains all digests of a node. It is safe for concurrent use: events and ticks come from
// different goroutines. Its methods block only for short kernel calls, and never while they read a client's text.
type Table struct {
	kernel Kernel
	now    func() time.Time
	// capacity limits the digests of all instances.
	capacity int

	mu        sync.Mutex
	instances map[string]*instance
	// next is the next digest number. Numbers are never reused, because the kernel may still map a text
	// to an old number and would count it under the wrong digest.
	next    uint32
	serial  uint32 // last serial number assigned to an instance
	numbers int    // total digests of all instances
	ticks   uint64
	recent  recent
	// evicted caches evicted digests by the hash of their latest text. The text of a prepared statement
	// arrives only once, but the statement can be executed for days.
	evicted generations[Kept]
	// waiting caches texts that were seen twice while the table was full. The kernel counts them as
	// "other" and does not report them until sweep finds free capacity.
	waiting generations[Kept]
	// overflowed caches, by key, the latest digests that were not admitted because the table was full.
	overflowed generations[Kept]
	stats      Stats
}

// Option changes a default of New.
type Option func(*Table)

// WithClock replaces time.Now, for tests.
func WithClock(now func() time.Time) Option { return func(t *Table) { t.now = now } }

// WithCapacity sets how many digests all instances can have together.
func WithCapacity(n int) Option { return func(t *Table) { t.capacity = n } }

// New returns an empty table.
func New(kernel Kernel, opts ...Option) *Table {
	t := &Table{kernel: kernel, now: time.Now, capacity: maxNodeNumbers, instances: map[string]*instance{}, next: FirstNumber}
	for _, o := range opts {
		o(t)
	}
	return t
}

// instance contains the digests of one Server.
type instance struct {
	Server
	serial   uint32
	byKey    map[uint64]*entry
	byNumber map[uint32]*entry
	prepared generations[textInfo]
	// changes caches the texts that stay unmapped, because DDL can run for hours.
	changes generations[textInfo]
	floods  floods
	// details caches the latest details that come from values, by detailKey.
	details generations[*detail]
	rules   []state.AuditRule
	// other, unsampled, tls, none and batch are the fixed digests. seen stores the last kernel counts of
	// each number that has no table entry.
	other, unsampled, tls, none, batch counts
	seen                               map[uint32]*stray
	shown                              int
	// listed sums the counts that digests collected while they were in the top list.
	listed    Totals
	unlisted  unlistedCounts
	promotion candidateSet
	templates templateList
	// changed is the result of Table.Changed.
	changed bool
	// noIdle and noStale are true if a search since the last tick found no digest that was idle for
	// idleAfter or replaceAfter, respectively.
	noIdle, noStale bool
	// capacityPolled is the time of the last capacity check for the texts in Table.waiting.
	capacityPolled time.Time
	// chosenTop and chosen are the size and time of the last top-list selection. grown is true if the
	// set of eligible digests has changed since then.
	chosenTop int
	chosen    time.Time
	grown     bool
	turnover  turnover
	// lostSamples has the keys of the digests whose texts are wanted again.
	lostSamples map[uint64]bool
}

// stray stores the kernel counts of a number that has no table entry.
type stray struct {
	counts
	read uint64 // value of Table.ticks at the last read
}

// entry is one digest.
type entry struct {
	script
	key       uint64
	number    uint32
	text      string // what is published of whole
	operation string
	hash      uint64 // hash of the most recent text
	// whole is the normalized text. It is stored even while it is hidden, because the kernel does not send it again.
	whole string
	cover cover
	// members are the keys of a batch's statements.
	members []uint64
	// described is true once text and operation have been derived from a statement text.
	described bool
	// truncated is true if the kernel read only the beginning of one of the digest's statements.
	truncated bool
	// running is the total age of the statements that were passed to Running since the last tick.
	running time.Duration
	// calls counts the statements since the digest was created, whether or not it was shown.
	calls uint64
	// dominant is true if the digest used a large share of the statement time since the last tick.
	dominant bool
	// privileges is true if the statement changes permissions. holds is the set of audit classes of all
	// the digest's texts.
	privileges bool
	holds      state.Audit
	tables     sqltext.TableUses
	relations  []sqltext.Relation
	// varies is true if one of the digest's texts has had other tables.
	varies bool
	// temporary is Kept.temporary.
	temporary bool
	// kernel is the last reading of the kernel's counters, pending is the increase since the last tick,
	// and counted is the published total.
	kernel, pending, counted counts
	published                map[int]uint64 // histogram of counted, which snapshots share until it changes
	id                       string         // set when it is first published
	read                     uint64         // value of Table.ticks at the last read
	shown                    bool
	reason                   int // why the digest is in the top list
	since                    time.Time
	active                   time.Time // time of the last activity
	// created is when the table has admitted it, and ran is the last tick in which it had calls.
	created, ran time.Time
	// displaced is true if it has lost its slot because it had stopped. pause is the longest after which it ran again.
	displaced bool
	pause     time.Duration
	resend    resendState
	// time, errors and peak are the ranking scores. The first two decay. peak is the bucket of the
	// longest statement, counted from 1.
	time, errors float64
	decayedAt    time.Time
	peak         int
	peaked       time.Time
}

// Watch sets the current instances and their settings, and forgets all other instances. Call it before
// adding a new instance to the kernel probe, so that no event arrives for an unknown instance.
func (t *Table) Watch(servers []Server) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	live := make(map[string]bool, len(servers))
	for _, s := range servers {
		if s.Lexer == nil || s.Top < 0 || s.Top > MaxTop {
			return fmt.Errorf("watch digests of %q: top %d is not between 0 and %d, or the lexer is missing", s.ID, s.Top, MaxTop)
		}
		live[s.ID] = true
	}

	for id, in := range t.instances {
		if !live[id] {
			t.numbers -= len(in.byKey)
			delete(t.instances, id)
		}
	}

	for _, s := range servers {
		t.set(s)
	}
	return nil
}

// set creates an instance or updates its settings.
func (t *Table) set(s Server) {
	in, ok := t.instances[s.ID]
	if !ok {
		t.serial++
		t.instances[s.ID] = &instance{
			Server: s, serial: t.serial, byKey: map[uint64]*entry{}, byNumber: map[uint32]*entry{}, seen: map[uint32]*stray{},
			rules: s.Rules.List(),
		}
		return
	}

	t.setRules(in, &s)
	in.changed = in.changed || in.NoText != s.NoText || in.Off != s.Off || in.Top != s.Top || in.TLSText != s.TLSText
	if in.NoText != s.NoText || in.Off != s.Off {
		in.templates.ranked = nil // they have copies of the texts
		for _, e := range in.byKey {
			s.setText(e, e.whole)
		}
	}
	if in.FoldTables != s.FoldTables {
		t.dropNumbered(in)
	}

	if in.TLSText && !s.TLSText {
		in.templates.ranked = nil
		for _, e := range in.byKey {
			_ = t.drop(in, e) // the failure is counted
		}
	}
	if s.Samples && !in.Samples {
		for _, e := range in.byKey {
			if _, prepared := in.prepared.find(in.serial, e.hash); !prepared { // its text arrives only once
				_ = t.drop(in, e) // the failure is counted
			}
		}
	}
	in.Server = s
}

// settings returns a copy of an instance's settings.
func (t *Table) settings(id string) (Server, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if in := t.instances[id]; in != nil {
		return in.Server, true
	}
	return Server{}, false
}

// Numbers returns the kernel numbers of a server's digests whose text matches wanted, which must not publish it.
func (t *Table) Numbers(id string, wanted func(text string) bool) map[uint32]bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	numbers := map[uint32]bool{}
	if in := t.instances[id]; in != nil {
		for n, e := range in.byNumber {
			if e.text != "" && wanted(e.whole) {
				numbers[n] = true
			}
		}
	}
	return numbers
}

// Latest returns the most recently executed text of a server that matches wanted, and the time of that
// execution. The text is empty if none matches.
func (t *Table) Latest(id string, wanted func(text string) bool) (text string, at time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()

	in := t.instances[id]
	if in == nil || !in.hasText(wanted) {
		return "", time.Time{}
	}

	t.countKernelError(t.read(in, t.now())) // its last tick can be a step ago
	for _, e := range in.byNumber {
		if e.text != "" && e.active.After(at) && wanted(e.text) {
			text = e.text
			at = e.active
		}
	}
	return text, at
}

// hasText includes the texts that are not published yet, because the next reading can prove that they are valid.
func (in *instance) hasText(wanted func(text string) bool) bool {
	for _, e := range in.byNumber {
		if wanted(e.whole) || e.text != e.whole && wanted(e.text) {
			return true
		}
	}
	return false
}

// Stats returns the table's counters.
func (t *Table) Stats() Stats {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.stats
	s.Numbers = t.numbers
	for _, in := range t.instances {
		s.Shown += in.shown
	}
	return s
}

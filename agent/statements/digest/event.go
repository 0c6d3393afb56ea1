package digest

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"syscall"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// Text is a statement text that has no digest number in the kernel yet.
type Text struct {
	ID   string
	Hash uint64
	// Text is not retained after Table.Text returns.
	Text []byte
	// Operation is the statement's operation. If it is empty, the table derives it from the text.
	Operation string
	// Prepared is true for a prepared statement, whose text is not sent again when it is executed.
	Prepared bool
	// Truncated is true if Text is only the beginning of the statement.
	Truncated bool
	// Members is set instead of Text for a batch: different statements that the server answered
	// together. MoreMembers is true if the list is incomplete.
	Members     []Member
	MoreMembers bool
	// Decoded, if set, is Text in UTF-8, and determines the digest.
	Decoded []byte
	// Session is true if the text affects the state of its session. Its classes then include state.AuditSession.
	Session bool
	// Sender is the connection that has sent the text, as in Statement.Connection.
	Sender uint64
}

func (x *Text) readable() []byte {
	if x.Decoded != nil {
		return x.Decoded
	}
	return x.Text
}

// Statement is one finished statement.
type Statement struct {
	ID string
	// Hash identifies the statement text. Number is the digest number under which the kernel counted the
	// statement. If Uncounted is true, the kernel did not count it, and Table.Count does.
	Hash      uint64
	Number    uint32
	Uncounted bool
	Operation string
	Failed    bool
	Duration  time.Duration
	Rows      uint64
	// Calls is how many executions share Duration; 0 counts as 1. Batched calls have no duration. Rest
	// marks the continuation of a command: it adds time, but the call was already counted.
	Calls     uint32
	Rest      bool
	Batched   bool
	Abandoned bool
	Time      state.TimeSplit
	// Aborted is true if the connection ended before the reply. Code is the error of a Failed statement.
	Aborted bool
	Code    string
	// Several is true if the request had further statements.
	Several    bool
	Connection uint64
}

func (s *Statement) counts() counts {
	calls := uint64(max(1, s.Calls))
	if s.Batched {
		return counts{batched: calls}
	}

	c := counts{rows: s.Rows, sum: max(0, s.Duration), split: s.Time}
	if s.Failed {
		c.errors = 1
	}
	if s.Rest {
		return c
	}
	if s.Abandoned {
		c.abandoned = calls
	}

	c.buckets.add(bucketOf(s.Duration/time.Duration(calls)), calls)
	return c
}

// Known describes the digest of a statement.
type Known struct {
	// Digest is the statement's own state.Digest.ID, even if that digest is not in the top list.
	Digest string
	// Text is what may be published of the normalized text. It is empty if the text is unknown or must not be stored.
	Text string
	// Privileges is true if the statement changes permissions. It is valid whenever the table has
	// received the text, even if the text is not stored.
	Privileges bool
	// Holds is the set of audit classes in the digest's statements, or 0 if unknown.
	Holds state.Audit
	// Statements is the number of statements in the text, or 0 if it is not known to have several.
	Statements uint32
	// Tables is set even if Text is hidden. It is empty for a batch. ShownTables has those that may be published.
	Tables, ShownTables sqltext.TableUses
	// Relations are those that the statement creates.
	Relations []sqltext.Relation
	// Change is true if the statement changes the schema or permissions. It requires Server.Changes.
	Change bool
}

// Text assigns a number to the text's digest, and maps the text's hash to that number in the kernel. It reads the text
// without the table's lock, so that no text can delay a tick.
func (t *Table) Text(x Text) {
	server, members, ok := t.receive(&x)
	if !ok {
		return
	}

	if len(x.Members) > 0 || x.MoreMembers {
		b := describeBatch(members, x.MoreMembers || len(members) < len(x.Members))
		t.add(&x, textInfo{key: b.Key, batch: true}, &b)
		return
	}

	s, describe := server.identify(x)
	if t.add(&x, s, nil) {
		return
	}
	k := describe()
	if !x.Truncated { // otherwise the kernel counts its statements
		k.script = server.split(x.readable())
	}
	t.add(&x, s, &k)
}

// receive counts a text. It returns the settings of its instance, and the known members of a batch.
func (t *Table) receive(x *Text) (server Server, members []Kept, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.stats.Texts++
	in, ok := t.instances[x.ID]
	if !ok || in.Off {
		return Server{}, nil, false
	}
	for _, m := range x.Members {
		if k, found := t.lookUp(in, m.Number, m.Hash); found {
			members = append(members, k)
		}
	}
	return in.Server, members, true
}

// add enters a text. Describing one is expensive and rarely needed, so k can be nil. If it is needed, add then does
// nothing and returns false.
func (t *Table) add(x *Text, s textInfo, k *Kept) bool {
	t.mu.Lock()
	defer t.mu.Unlock()

	in, ok := t.instances[x.ID]
	if !ok || in.Off {
		return true
	}
	e, ok := in.byKey[s.key]
	// A complete and a truncated statement can share a key. The text must then be marked as truncated.
	undescribed := !ok || !e.described || x.Truncated && !e.truncated
	if undescribed && k == nil {
		return false
	}

	in.changed = true
	s.detail = in.noteDetail(x, s.detail)
	if !ok {
		again := t.recent.markSeen(in.serial, s.key)

		e, ok = t.admit(in, s.key, again)
		if !ok {
			t.overflow(in, x, s, *k, again)
			return true
		}
	}

	e.active = t.now()
	e.hash = x.Hash
	if undescribed {
		in.describe(e, k, x.Truncated)
	}
	// Texts of one digest can differ after the point where normalization stops, so merge their classes.
	e.holds |= s.holds
	e.varies = e.varies || s.detail.hasTables()
	s.privileges = e.privileges
	t.recent.remember(in.serial, x.Hash, s)
	if x.Prepared {
		in.prepare(x.Hash, s)
		e.resend.notePrepared(x.Hash)
	}
	t.mapText(in, x.Hash, e, s)
	return true
}

// describe gives a digest the description of one of its texts.
func (in *instance) describe(e *entry, k *Kept, truncated bool) {
	// The text of a restored digest can be a part of this one, and then its evidence does not apply.
	evidence := Pending
	if e.described {
		evidence = e.cover.evidence
	}

	e.described = true
	e.truncated = truncated
	e.privileges = e.privileges || k.Privileges
	e.setOperation(k.Operation)
	e.tables = k.Tables
	e.relations = k.relations
	e.members = k.members
	e.temporary = k.temporary
	e.setScript(k.script)
	e.cover = k.cover.with(evidence)
	in.setText(e, k.Text)
}

// prepare caches a prepared statement, whose text arrives only once. The entry stays until the same
// instance has prepared at least maxNumbers other statements.
func (in *instance) prepare(hash uint64, s textInfo) {
	in.prepared.put(in.serial, hash, s, len(in.prepared.young) >= maxNumbers)
}

// cachedText returns the cached information about a text.
func (t *Table) cachedText(in *instance, hash uint64) (textInfo, bool) {
	if s, ok := t.recent.find(in.serial, hash); ok {
		return s, true
	}
	if s, ok := in.changes.find(in.serial, hash); ok {
		return s, true
	}
	return in.prepared.find(in.serial, hash)
}

// overflow handles a text that gets no digest because the table is full. It counts as "other".
//
// Two kinds of text get no number in the kernel, so that the kernel keeps sending them. One is a new
// text: most never recur, and one that does can replace another digest. The other is one whose
// statements have records, which need the text: DDL, and those with a table of an audit rule.
func (t *Table) overflow(in *instance, x *Text, s textInfo, k Kept, again bool) {
	t.stats.Overflowed++
	if earlier, ok := t.overflowed.find(in.serial, s.key); ok {
		k.cover = k.cover.with(earlier.cover.evidence)
	}

	s.privileges = k.Privileges
	s.change = k.isChange()
	change := s.holds&state.AuditDDL != 0 && in.audits(s.holds) || in.Changes && s.change ||
		hasRuleTable(in.rules, k.Tables) || in.needsEachText(s.detail)
	if change || x.Prepared {
		s.tables = k.Tables
	}
	if x.Prepared {
		in.prepare(x.Hash, s)
	}

	if change {
		s.text = k.Text
		s.cover = k.cover
	}
	if in.NoText {
		k.Text = ""
	}

	t.overflowed.put(in.serial, s.key, k, len(t.overflowed.young) >= maxOverflowed)
	_, same := t.recent.find(in.serial, x.Hash) // the same text, not only the same digest
	t.recent.remember(in.serial, x.Hash, s)
	if change || !again && !x.Prepared {
		return
	}
	if same || x.Prepared {
		t.waiting.put(in.serial, x.Hash, k, len(t.waiting.young) >= maxWaiting)
	}

	if again {
		t.countAsOther(in, x.Hash, s)
	}
}

// countKernelError counts a failed kernel call in the statistics.
func (t *Table) countKernelError(err error) {
	switch {
	case err == nil:
	case errors.Is(err, syscall.E2BIG), errors.Is(err, syscall.ENOSPC):
		t.stats.KernelFull++
	default:
		t.stats.KernelErrors++
	}
}

// lookUp finds a digest by number, or else by text hash. The result includes the whole text, even if that
// must not be published.
func (t *Table) lookUp(in *instance, number uint32, hash uint64) (Kept, bool) {
	e := in.byNumber[number]
	if e == nil {
		k, _, found := t.findDisplaced(in.serial, hash)
		if s, ok := t.cachedText(in, hash); ok && !found {
			k, found = t.overflowed.find(in.serial, s.key)
			if !found {
				k = Kept{Key: s.key, Text: s.text, cover: s.cover, Privileges: s.privileges, Holds: s.holds}
				found = true
			}
		}

		e = in.byKey[k.Key]
		if e == nil || !found {
			return k, found
		}
	}
	return e.kept(), true
}

// Describe returns the digest of a statement that is still running.
func (t *Table) Describe(id string, number uint32, hash uint64) Known {
	return t.Running(id, number, hash, 0)
}

// Running is like Describe, and also counts the statement's age in the ranking of the next Tick. A server rejects a
// text at once, so a statement with an age is Undisputed.
func (t *Table) Running(id string, number uint32, hash uint64, age time.Duration) Known {
	t.mu.Lock()
	defer t.mu.Unlock()
	if in, ok := t.instances[id]; ok && !in.Off && (number == 0 || number == NumberOther || number >= FirstNumber) {
		if k, ok := t.lookUp(in, number, hash); ok {
			if age > 0 {
				k.cover = k.cover.with(Undisputed)
				in.learnKeys(Undisputed, k.Key)
			}
			if e := in.byKey[k.Key]; e != nil && e.repeats() {
				k.Key = e.parts[0].Key
				k.Text = e.parts[0].Text
				k.cover = e.parts[0].cover
			}

			if e := in.byKey[k.Key]; e != nil && age > 0 {
				e.running = e.running + age
				e.active = t.now()
			}
			return in.knownFromCache(k.textInfo())
		}
	}

	if number == 0 {
		number = NumberUnsampled
	}
	return Known{Digest: fixedName(number)}
}

// fixedName returns the digest ID for a number that has no table entry.
func fixedName(number uint32) string {
	switch number {
	case NumberNone:
		return state.DigestNone
	case NumberTLS:
		return state.DigestTLS
	case NumberUnsampled:
		return state.DigestUnsampled
	case NumberBatch:
		return state.DigestBatch
	}
	return state.DigestOther
}

// Count returns the digest of a statement. It also counts the statement if the kernel did not.
func (t *Table) Count(s Statement) Known {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stats.Records++
	in, ok := t.instances[s.ID]
	if !ok {
		return Known{Digest: state.DigestUnsampled}
	}
	in.changed = true

	evidence := t.judge(in, &s)
	var k Kept
	var id string
	if s.Uncounted {
		k, id = t.count(in, s, evidence)
	} else {
		k, id = t.counted(in, s)
	}
	if id != "" {
		return Known{Digest: id}
	}

	if s.Batched { // its record precedes the result
		evidence = Undisputed
	}
	return t.known(in, &s, k, evidence)
}

// judge returns what a result shows about the statement's text, and adds that to its digest.
func (t *Table) judge(in *instance, s *Statement) Evidence {
	k, found := t.lookUp(in, s.Number, s.Hash)
	evidence := in.evidenceOf(s, s.Several || k.statements > 0 || len(k.members) > 0)
	if !found {
		return evidence
	}

	in.learnKeys(evidence, k.Key)
	if evidence != Rejected {
		in.learnKeys(evidence, k.members...) // even if the batch has no digest
	}
	if overflowed, ok := t.overflowed.find(in.serial, k.Key); ok && evidence > overflowed.cover.evidence {
		overflowed.cover = overflowed.cover.with(evidence)
		t.overflowed.put(in.serial, k.Key, overflowed, len(t.overflowed.young) >= maxOverflowed)
	}
	return evidence
}

// count counts a statement that the kernel did not. It returns its digest, or else the ID of a fixed one.
func (t *Table) count(in *instance, s Statement, evidence Evidence) (k Kept, fixed string) {
	now := t.now()
	one := s.counts()
	sighted, known := t.cachedText(in, s.Hash)
	kept, waits, given := t.findDisplaced(in.serial, s.Hash)
	// A text that was sent again after FoldTables changed has a new key, which replaces the displaced one.
	given = given && (!known || sighted.key == kept.Key)
	if given {
		kept = in.refold(kept)
		kept.cover = kept.cover.with(evidence)
		detail := sighted.detail
		sighted = kept.textInfo()
		known = true
		sighted.detail = detail
	}

	if !known || in.Off {
		in.unsampled.add(&one)
		return Kept{}, state.DigestUnsampled
	}

	e, ok := in.byKey[sighted.key]
	if !ok && given {
		e, ok = t.revive(in, kept)
	}
	if !ok {
		if !given {
			kept, given = t.overflowed.find(in.serial, sighted.key)
			kept.Holds = sighted.holds
		}
		if !given || !in.promotion.enter(kept, s.Hash, &one) {
			in.other.add(&one)
		}
		if waits && !hasRuleTable(in.rules, sighted.tables) && !in.needsEachText(sighted.detail) {
			t.countAsOther(in, s.Hash, sighted)
		}
		return sighted.kept(kept.relations), ""
	}

	e.pending.add(&one)
	e.active = now
	e.hash = s.Hash
	e.setOperation(s.Operation)
	_, prepared := in.prepared.find(in.serial, s.Hash)
	if prepared || given {
		e.resend.notePrepared(s.Hash)
	}

	// Map the hash now, because a client sends the text of a prepared statement only once.
	t.mapText(in, s.Hash, e, sighted)
	return e.kept(), ""
}

// findDisplaced finds a text whose digest was evicted or not admitted because the table was full. waits is
// true if the kernel counts the text as "other" until the table has capacity.
func (t *Table) findDisplaced(serial uint32, hash uint64) (k Kept, waits, found bool) {
	k, waits = t.waiting.find(serial, hash)
	if waits {
		return k, true, true
	}

	k, found = t.evicted.find(serial, hash)
	return k, false, found
}

// Audited reports whether a text contains a statement of a class that the instance audits. It is used
// for statements that the kernel could not classify. found is false if the table has not seen the text.
// It is also false for a batch, because only the kernel classifies batch members.
func (t *Table) Audited(id string, hash uint64) (audited, found bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	in, ok := t.instances[id]
	if !ok {
		return false, false
	}

	s, found := t.cachedText(in, hash)
	if kept, _, given := t.findDisplaced(in.serial, hash); given && !found {
		s = kept.textInfo()
		found = true
	}

	found = found && !s.batch
	return found && in.audits(s.holds), found
}

// audits reports whether the instance audits a text that contains the given statement classes.
func (in *instance) audits(holds state.Audit) bool {
	classes := in.Audit &^ state.AuditSession
	return classes != 0 && (classes&holds != 0 || (classes|holds)&state.AuditAll != 0)
}

// setOperation sets the operation unless a specific one is already known.
func (e *entry) setOperation(operation string) {
	if e.operation == "" || e.operation == "other" {
		e.operation = operation
	}
}

// counted is like count for a statement that the kernel has counted.
func (t *Table) counted(in *instance, s Statement) (k Kept, fixed string) {
	if e, ok := in.byNumber[s.Number]; ok {
		e.setOperation(s.Operation)
		return e.kept(), ""
	}
	if id := fixedName(s.Number); id != state.DigestOther {
		return Kept{}, id
	}
	if sighted, ok := t.cachedText(in, s.Hash); ok {
		return sighted.kept(nil), ""
	}
	return Kept{}, state.DigestOther
}

// known describes one call of a digest.
func (t *Table) known(in *instance, s *Statement, k Kept, evidence Evidence) Known {
	known := Known{Privileges: k.Privileges, Holds: k.Holds, Statements: k.statements, Tables: k.Tables, Relations: k.relations}
	if e := in.byKey[k.Key]; e != nil {
		k.change = e.isChange()
	}
	known.Change = in.Changes && k.change

	if k.repeats() {
		k = k.parts[0].Kept
	}
	d := t.detailOf(in, s)
	if d.hasTables() {
		known.Tables = d.tables
	}

	c := k.cover.with(evidence)
	known.Digest = digestID(k.Key)
	known.Text = in.publishable(k.Text, c)
	if known.Text != "" && c.evidence == Undisputed {
		known.ShownTables = c.shortened().guardedTables
	}
	if known.Text != "" && known.Text != k.Text && evidence == Rejected {
		known.ShownTables = in.tablesOfRejected(s, &k, known.Tables)
	}
	if known.Text == "" || known.Text != k.Text {
		return known
	}

	known.ShownTables = known.Tables
	// The accounts come from this call, so the evidence of earlier ones does not apply.
	if d.hasAccounts() && (evidence == Accepted || evidence == Undisputed) {
		known.Text = d.accounts
	}
	return known
}

// knownFromCache describes a text without one of its results.
func (in *instance) knownFromCache(s textInfo) Known {
	known := Known{
		Digest: digestID(s.key), Text: in.publishable(s.text, s.cover), Privileges: s.privileges, Holds: s.holds, Tables: s.tables,
		Change: in.Changes && s.change,
	}
	if known.Text != "" && known.Text == s.text {
		known.ShownTables = s.tables
	}
	return known
}

// digestID formats a key as a state.Digest.ID.
func digestID(key uint64) string {
	var raw [8]byte
	binary.BigEndian.PutUint64(raw[:], key)
	return hex.EncodeToString(raw[:])
}

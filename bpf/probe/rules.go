package probe

import (
	"slices"
	"time"
)

// AuditClass is a set of kinds of statements to record one by one.
type AuditClass uint8

// The classes. Changes of privileges belong to AuditDDL.
const (
	AuditRead AuditClass = 1 << iota
	AuditWrite
	AuditDDL
	// AuditOther is what is in no other class: transactions, settings, pings.
	AuditOther

	AuditAll = AuditRead | AuditWrite | AuditDDL | AuditOther

	// AuditSession is logins and logouts. They are always reported, but with this class a lost one is an audit
	// gap.
	AuditSession AuditClass = 1 << 4
	// AuditMarked is the texts that MapText has given this class, whatever their operation.
	AuditMarked AuditClass = 1 << 5
)

// LargeWrite is the number of rows above which Watched.LargeWrites records a write.
const LargeWrite = 1000

// textBudget is how many texts and uncounted records one server may send per second. The excess counts as
// unsampled. Statements that may belong to AuditDDL have a second budget, and those that do have a third.
const textBudget = 2000

// Events per second that one server may send: see headers/rate_limit.h.
const (
	// recordRate is above the recorder's limit, which tells subscribers what they have missed.
	recordRate = 4000
	// A session has three events: its names, the result of its login, and its logout.
	sessionRate = 3 * 2000
	auditRate   = 20_000
)

// eventRates has the rate of each enum event_limit.
var eventRates = [...]time.Duration{
	recordRate, recordRate, sessionRate, auditRate, auditRate, auditRate, auditRate, auditRate,
}

func eventIntervals() (nanoseconds [len(eventRates)]uint32) {
	for limit, rate := range eventRates {
		nanoseconds[limit] = uint32(time.Second / rate)
	}
	return nanoseconds
}

// Bits of server_rules.flags, RULE_....
const (
	ruleNoText = 1 << iota
	ruleSessions
	ruleTLSText
	rulePooled
	ruleRunDelay
	ruleDiskWaits
	ruleSendWaits
	rulePolls
	ruleGreets
	ruleTLSInPlace
	ruleGateway
	ruleLargeWrites
	ruleTLSHeld = 1 << 16
)

// auditClasses lists the operations of each class.
func auditClasses() map[AuditClass][]string {
	return map[AuditClass][]string{
		AuditRead:  {"select", "show", "fetch", "read"},
		AuditWrite: {"insert", "update", "delete", "replace", "call", "copy", "write"},
		AuditDDL:   {"ddl", "admin"},
		AuditOther: {"other", "txn", "set", "prepare", "ping", "auth", "tls"},
	}
}

// operations returns a mask with the bit of each operation of the classes in a.
func (a AuditClass) operations() uint32 {
	const marked = 1 << 26 // no operation has this number
	mask := marked * boolean(a&AuditMarked != 0)
	for class, names := range auditClasses() {
		for number, name := range operationNames() {
			if a&class != 0 && slices.Contains(names, name) {
				mask |= 1 << number
			}
		}
	}
	return mask
}

// flagsOf returns the union of the flags that are true.
func flagsOf(flags map[uint32]bool) (set uint32) {
	for flag, is := range flags {
		set |= flag * boolean(is)
	}
	return set
}

// abilities returns the flags for what this kernel can measure about the time of a statement.
func (pr *programs) abilities() uint32 {
	return flagsOf(map[uint32]bool{ruleRunDelay: pr.runDelay, ruleDiskWaits: pr.waits.attached(), ruleSendWaits: pr.waitsUnseen == nil})
}

// rules returns the server's configuration for the kernel.
func (s *watchedServer) rules() queryCoreServerRules {
	tick := kernelTick()
	if s.ID == verifyID {
		tick = 0 // Verify needs an exact duration, and late ticks can overstate queued time
	}

	return queryCoreServerRules{
		Slow:   uint64(max(0, s.Slow)),
		Secret: hashSecret,
		Tick:   uint64(tick),
		Slot:   s.slot,
		Audit:  s.Audit.operations(),
		Budget: textBudget,
		Flags: s.abilities | flagsOf(map[uint32]bool{
			ruleNoText: s.NoText, ruleSessions: s.Audit&AuditSession != 0, ruleTLSText: s.tls.reading(), rulePooled: s.Pooled,
			rulePolls: s.Polls, ruleGreets: s.Greets, ruleTLSInPlace: s.tls.inPlace, ruleGateway: s.Reads,
			ruleTLSHeld: s.tls.held, ruleLargeWrites: s.LargeWrites,
		}),
		OtherSocket: pathEnd(s.OtherSocket),
		RingShare:   s.ringShare,
		Shares:      s.shares,
		Intervals:   eventIntervals(),
	}
}

func boolean(is bool) uint32 {
	if is {
		return 1
	}
	return 0
}

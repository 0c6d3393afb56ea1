package state

import "time"

// DistributionSchema is the Prometheus schema of Distribution.Native, with two buckets per power of two.
const DistributionSchema = 1

// Distribution is a latency histogram that has only exponential buckets.
type Distribution struct {
	// Count is the sum of Native.
	Count uint64        `json:"count"`
	Sum   time.Duration `json:"sum"`
	// Native counts by the bounds of a Prometheus native histogram of schema 1:
	// the key i stands for (2^((i-1)/2), 2^(i/2)] seconds.
	Native map[int]uint64 `json:"-"`
}

// Mean returns the mean; 0 when nothing was counted.
func (d Distribution) Mean() time.Duration {
	if d.Count == 0 {
		return 0
	}
	return d.Sum / time.Duration(d.Count)
}

// Outcomes of a transaction.
const (
	TransactionCommit   = "commit"
	TransactionRollback = "rollback"
	// TransactionUnknown means that the protocol does not show the outcome, as with an implicit commit.
	TransactionUnknown = "unknown"
)

// Transaction is the distribution of transactions' durations by outcome.
type Transaction struct {
	Outcome  string       `json:"outcome"`
	Duration Distribution `json:"duration"`
}

// Special digests, which represent no single text. Every counted statement belongs to one of these or to
// a regular digest. See Statements.Digests.
const (
	// DigestOther combines the statements whose digest is known but not tracked individually.
	DigestOther = "other"
	// DigestUnsampled combines the statements whose text was not read. Either the sampling budget was
	// exhausted, the ring buffer was full, or the text was compressed or unreadable.
	DigestUnsampled = "unsampled"
	// DigestTLS combines the encrypted statements whose text is not read.
	DigestTLS = "tls"
	// DigestNone combines the requests that have no text, such as pings and logins.
	DigestNone = "none"
	// DigestBatch combines the mixed pipelines whose individual statements are unknown.
	DigestBatch = "batch"
)

// IsSpecialDigest reports whether a digest combines unrelated statements.
func IsSpecialDigest(id string) bool {
	switch id {
	case DigestOther, DigestUnsampled, DigestTLS, DigestNone, DigestBatch:
		return true
	}
	return false
}

// OperationBatch is the operation of a digest for several statements that were answered together.
const OperationBatch = "batch"

// Digest contains the statistics of an instance's statements that differ only in their literals.
type Digest struct {
	// ID is sixteen hexadecimal digits, or one of the Digest names above.
	ID string `json:"id"`
	// Operation is the statement type. It is empty for special digests such as DigestOther.
	Operation string `json:"operation,omitempty"`
	// Text is the normalized text without literals, truncated to 1,024 bytes. It is empty for special
	// digests or if the policy disables text.
	Text string `json:"text,omitempty"`
	// Since is when the counters of this digest started.
	Since    time.Time    `json:"since,omitzero"`
	Errors   uint64       `json:"errors"`
	Rows     uint64       `json:"rows"`
	Duration Distribution `json:"duration"`
	// Batched counts the calls that are not in Duration, because they were timed as part of a batch.
	Batched uint64 `json:"batched,omitempty"`
	// Abandoned counts the calls in Duration whose client disconnected before the reply.
	Abandoned uint64 `json:"abandoned,omitempty"`
	// Time breaks down Duration.Sum by wait class.
	Time TimeSplit `json:"timeSplit,omitzero"`
	// Load is as in Statements.
	Load TimeSplit `json:"load,omitzero"`
	// Idle is the time from its replies to the next statement of the same transaction, counted when that ends.
	Idle time.Duration `json:"idleInTransaction,omitempty"`
}

// Calls returns the number of calls, with or without a duration of their own.
func (d *Digest) Calls() uint64 { return d.Duration.Count + d.Batched }

// Unlisted has the calls of the digests outside the top list, between the previous Until and this one.
type Unlisted struct {
	Until   time.Time
	Digests []UnlistedDigest
	// Untracked counts the remaining calls of DigestOther.
	Untracked uint64
}

// UnlistedDigest has the counts of one digest in Unlisted.
type UnlistedDigest struct {
	ID string
	// First is when the first of these calls was counted.
	First                time.Time
	Calls, Batched, Rows uint64
	Busy, CPU            time.Duration
}

// RunningStatement is a statement that the server has not answered yet.
type RunningStatement struct {
	// Digest is the digest's ID. It and Text are set even if Statements.Digests does not list the
	// digest.
	Digest    string        `json:"digest"`
	Operation string        `json:"operation,omitempty"`
	Text      string        `json:"text,omitempty"`
	Age       time.Duration `json:"age"`
	// Blocked is true while the server waits for the client to read the reply.
	Blocked bool `json:"blocked,omitempty"`
}

// Exemplar links a slow or failed statement to its trace.
type Exemplar struct {
	TraceID, SpanID string
	Duration        time.Duration
	Time            time.Time
}

// ErrorCount is how often an instance answered with one error code.
type ErrorCount struct {
	// Code is a SQLSTATE, a MySQL or MongoDB error number, or the first word of a Redis error. "other"
	// combines the codes that do not fit in the list.
	Code  string `json:"code"`
	Count uint64 `json:"count"`
	// Since is when the code first occurred. It is zero for "other".
	Since time.Time `json:"-"`
}

// Traffic counts an instance's traffic since monitoring started.
type Traffic struct {
	// Requests counts request-response exchanges. Statements counts the statements in them, and is
	// higher if clients use pipelining.
	Requests   uint64 `json:"requests"`
	Statements uint64 `json:"statements"`
	// RequestBytes and ResponseBytes cover requests. StreamInBytes and StreamOutBytes cover replication
	// and subscriptions, which are not timed.
	RequestBytes   uint64 `json:"requestBytes"`
	ResponseBytes  uint64 `json:"responseBytes"`
	StreamInBytes  uint64 `json:"streamInBytes"`
	StreamOutBytes uint64 `json:"streamOutBytes"`
	// Blocked is the time that the server waited for clients to read replies.
	Blocked time.Duration `json:"blocked"`
	// SeenBytes is the traffic that the probe saw on the tracked connections. SocketBytes is the traffic
	// according to their socket counters. They are 0 if the kernel does not provide these counters.
	SeenBytes   uint64 `json:"seenBytes"`
	SocketBytes uint64 `json:"socketBytes"`
	// AuditedBytes is the kernel's count for all TCP connections, as far as it has been compared with the probe's
	// records. UnaccountedBytes is the part that no counted request, login or stream explains.
	AuditedBytes     uint64 `json:"auditedBytes,omitempty"`
	UnaccountedBytes uint64 `json:"unaccountedBytes,omitempty"`
}

// Coverage returns the share (0 to 1) of the sockets' bytes that the probe saw and could explain,
// and false where that is not known.
func (t Traffic) Coverage() (float64, bool) {
	if t.SocketBytes == 0 && t.AuditedBytes == 0 {
		return 0, false
	}
	coverage := 1 - fraction(t.UnaccountedBytes, t.AuditedBytes)
	if t.SocketBytes > 0 {
		coverage = min(coverage, float64(t.SeenBytes)/float64(t.SocketBytes))
	}
	return coverage, true
}

// Statements contains an instance's statement statistics, in addition to InstanceStatus.Operations.
type Statements struct {
	Traffic      Traffic       `json:"traffic"`
	Transactions []Transaction `json:"transactions,omitempty"`
	// Templates groups the finished transactions by their statements.
	Templates []Template `json:"templates,omitempty"`
	// Idle is the total of Digest.Idle, including the digests that have left the list.
	Idle time.Duration `json:"idleInTransaction,omitempty"`
	// IdleTransactions counts the open transactions without a request in flight.
	IdleTransactions int `json:"-"`
	// OpenTransactions counts the open transactions. OldestTransaction is the age of the oldest.
	OpenTransactions  int           `json:"openTransactions"`
	OldestTransaction time.Duration `json:"oldestTransaction"`
	// InFlight counts the unanswered requests. OldestInFlight is the age of the oldest.
	InFlight       int           `json:"inFlight"`
	OldestInFlight time.Duration `json:"oldestInFlight"`
	// Blocked counts the in-flight requests whose client is not reading the reply. OldestBlocked is the
	// longest such wait. OldestAtWork is the age of the oldest request that is not blocked.
	Blocked       int           `json:"blocked"`
	OldestBlocked time.Duration `json:"oldestBlocked"`
	OldestAtWork  time.Duration `json:"oldestAtWork"`
	// Running lists a few of the statements that have run for at least one second, oldest first.
	Running []RunningStatement `json:"running,omitempty"`
	// Connections is the number of tracked client connections.
	Connections int `json:"connections"`
	// EncryptedConnections use TLS. RemotePlainConnections sent a readable request from an address
	// other than loopback.
	EncryptedConnections   int `json:"encryptedConnections"`
	RemotePlainConnections int `json:"remotePlainConnections"`
	// Unread counts the requests whose errors or digests are missing below.
	Unread Unread       `json:"unread"`
	Errors []ErrorCount `json:"errors,omitempty"`
	// Digests lists the individually tracked digests, most expensive first, and the special digests.
	//
	// Between two snapshots, their total time increases by the same amount as that of Operations. Their
	// calls increase by the number of statements plus batches. A digest whose Since changed has
	// restarted from zero, and a removed digest has no increase. The absolute counts do not add up to
	// the totals, because the counts of a removed digest are dropped.
	Digests []Digest `json:"digests,omitempty"`
	// Unlisted breaks down the latest period of DigestOther. Several snapshots have the same period.
	Unlisted *Unlisted `json:"-"`
	// Abandoned and Time are the totals of all digests, including those that have left the list.
	Abandoned uint64    `json:"abandoned,omitempty"`
	Time      TimeSplit `json:"timeSplit,omitzero"`
	// Load is statement time without logins, counted as it passes. Time that was counted before its statement
	// ended is classified by sampling, and stays in that class.
	Load TimeSplit `json:"load,omitzero"`
	// Slow counts statements above the instance's threshold, which is Threshold.
	Slow      uint64        `json:"slow"`
	Threshold time.Duration `json:"threshold"`
	// AcceptedLogins and UnclearLogins count the "auth" operations without an error. The outcome of an
	// unclear login is unknown.
	AcceptedLogins uint64 `json:"acceptedLogins"`
	UnclearLogins  uint64 `json:"unclearLogins"`
	// Lost is the instance's part of Probe.Lost, without the reasons that have not occurred.
	Lost map[string]uint64 `json:"lost,omitempty"`
	// Outcomes is nil if the ends of connections are not measured.
	Outcomes *Outcomes `json:"outcomes,omitempty"`
	// TLSText is nil unless TLS text capture is enabled.
	TLSText *TLSText `json:"tlsText,omitempty"`
}

// States of TLS text capture.
const (
	TLSTextOn = "on"
	// TLSTextUnsupported means that the server or kernel does not support capture. Statements are still timed as
	// DigestTLS.
	TLSTextUnsupported = "unsupported"
	// TLSTextSampled is for probes that are attached only part of the time, to stay within their budget.
	TLSTextSampled = "sampled"
)

// TLSText is the status of statement text capture in an instance's TLS connections.
type TLSText struct {
	State string `json:"state"`
	// Detail names the library that is probed, or says why none is.
	Detail string `json:"detail"`
	// Method is how the text is read: "in place", "uprobes", or "in place and uprobes".
	Method string `json:"method,omitempty"`
	// NeededBy describes the clients that cannot be read in place. With "in place", they are unread, and Detail says why.
	NeededBy string `json:"neededBy,omitempty"`
	// Share is the fraction of time in which the text is read while State is TLSTextSampled.
	Share float64 `json:"share,omitempty"`
}

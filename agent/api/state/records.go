package state

// Reasons for losing a record.
const (
	// RecordsLimited means that the instance exceeded its rate limit.
	RecordsLimited = "limited"
	// RecordsSinkFull means that the file or standard output was too slow. RecordsSinkFailed means that
	// the write failed.
	RecordsSinkFull   = "sink_full"
	RecordsSinkFailed = "sink_failed"
	// RecordsSubscriber means that a subscriber's buffer was full. It counts once per subscriber.
	RecordsSubscriber = "subscriber"
	// RecordsUntaken means that there was no file or subscriber to receive an audit record.
	RecordsUntaken = "untaken"
)

// Records counts statement and session records since the agent started. The agent creates records only
// while there is a file or a subscriber.
type Records struct {
	// Made counts the records that were written or, without a file, sent to a subscriber. It has an
	// entry for every kind.
	Made map[string]uint64 `json:"made,omitempty"`
	// Lost counts lost records. It has an entry for every reason.
	Lost map[string]uint64 `json:"lost,omitempty"`
	// Limited counts rate-limited records by instance ID, since the instance was discovered.
	Limited map[string]uint64 `json:"limited,omitempty"`
	// Sessions is the number of connections whose user is known.
	Sessions int `json:"sessions"`
	// Bugs counts kernel events that the agent failed to process because of an internal error. Each
	// loses a text, a record or a session.
	Bugs uint64 `json:"bugs,omitempty"`
}

// DigestTable contains the size and cumulative counters of the agent's digest table.
type DigestTable struct {
	// Numbers counts the digests that are tracked individually. Shown counts those that are reported.
	Numbers int `json:"numbers"`
	Shown   int `json:"shown"`
	// Texts and Records count the statement texts and records received from the kernel.
	Texts   uint64 `json:"texts"`
	Records uint64 `json:"records"`
	// Overflowed counts texts that were assigned to DigestOther because the table was full. Evicted
	// counts digests that were replaced by others.
	Overflowed uint64 `json:"overflowed"`
	Evicted    uint64 `json:"evicted"`
	// KernelFull counts the texts that did not fit in the kernel's map. KernelErrors counts other errors
	// from the kernel.
	KernelFull   uint64 `json:"kernelFull"`
	KernelErrors uint64 `json:"kernelErrors"`
}

package state

import "slices"

// LogClass is what a line of a server's error log is about. The history stores it.
type LogClass string

// The classes of lines.
const (
	LogCorruption  LogClass = "corruption"
	LogIOError     LogClass = "io-error"
	LogWraparound  LogClass = "wraparound"
	LogCrash       LogClass = "crash"
	LogDiskFull    LogClass = "disk-full"
	LogNoMemory    LogClass = "out-of-memory"
	LogNoFiles     LogClass = "too-many-files"
	LogArchive     LogClass = "archive-failed"
	LogReplication LogClass = "replication"
	LogCheckpoints LogClass = "checkpoint-pressure"
	LogSetting     LogClass = "bad-setting"
	LogConnections LogClass = "too-many-connections"
	LogLogin       LogClass = "login-failed"
	LogTLS         LogClass = "tls"
	LogClient      LogClass = "connection-lost"
	LogDeadlock    LogClass = "deadlock"
	LogLockWait    LogClass = "lock-wait"
	LogTimeout     LogClass = "timeout"
	LogStatement   LogClass = "statement-error"
	LogRestart     LogClass = "start-or-stop"
	LogOtherError  LogClass = "other-error"
	LogOtherWarn   LogClass = "other-warning"
)

// ErrorLog is what a server has logged since the previous snapshot. It has no text of any line.
type ErrorLog struct {
	// Read is true if the agent follows the log. Otherwise Unread says why not, unless the agent has not tried yet.
	Read   bool
	Unread string
	// SkippedBytes were not read, because the log grew too fast.
	SkippedBytes uint64
	Counts       []LogCount
}

// LogCount is the number of lines of one class.
type LogCount struct {
	Class LogClass
	Lines uint64
}

// Plus combines l with the next interval.
func (l ErrorLog) Plus(next ErrorLog) ErrorLog {
	l.Read = l.Read || next.Read
	l.SkippedBytes = l.SkippedBytes + next.SkippedBytes
	if next.Read || next.Unread != "" {
		l.Unread = next.Unread
	}
	if len(next.Counts) == 0 {
		return l
	}

	sum := slices.Clone(l.Counts)
	for _, c := range next.Counts {
		if i := slices.IndexFunc(sum, func(x LogCount) bool { return x.Class == c.Class }); i >= 0 {
			sum[i].Lines += c.Lines
		} else {
			sum = append(sum, c)
		}
	}

	l.Counts = sum
	return l
}

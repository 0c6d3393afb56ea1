package kube

import (
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// A Rejection explains why a request cannot proceed, in the form of a condition.
type Rejection struct {
	Reason, Message string
	// Transient means that the cause may clear within seconds, for example while an agent connects.
	Transient bool
	// Busy means that other work blocks the request. A request with a startingDeadline waits for that
	// work to finish.
	Busy bool
	// Fits is the largest limit that would be accepted, in millicores or bytes, or 0 if it is unknown.
	Fits int64
}

// Reject returns a Rejection that waiting does not resolve.
func Reject(reason, format string, args ...any) *Rejection {
	return &Rejection{Reason: reason, Message: fmt.Sprintf(format, args...)}
}

// RejectTransient returns a Rejection that a short wait may resolve.
func RejectTransient(reason, format string, args ...any) *Rejection {
	return &Rejection{Reason: reason, Message: fmt.Sprintf(format, args...), Transient: true}
}

// RejectBusy returns a Rejection that lasts until other work finishes.
func RejectBusy(reason, format string, args ...any) *Rejection {
	return &Rejection{Reason: reason, Message: fmt.Sprintf(format, args...), Busy: true}
}

// Condition builds a condition for meta.SetStatusCondition. It truncates the message well below the API server's
// limit of 32 KiB.
func Condition(kind string, status metav1.ConditionStatus, generation int64, reason, message string) metav1.Condition {
	return metav1.Condition{Type: kind, Status: status, ObservedGeneration: generation, Reason: reason, Message: Truncate(message, 8<<10)}
}

// Clip truncates a text to the length of a message in a status.
func Clip(s string) string { return Truncate(s, 1024) }

// Truncate shortens a text to a number of bytes, including the ellipsis that marks the cut.
func Truncate(s string, most int) string {
	if len(s) <= most {
		return s
	}
	return state.Truncate(s, most-len("…"), "…")
}

// maxListBytes keeps an experiment with 128 targets, each with two lists, below etcd's limit of 1.5 MiB.
const maxListBytes = 4 << 10

// ClipList shortens a list to at most n lines that fit in a status. If it omits lines, the last line is
// "and N more".
func ClipList(all []string, n int) []string {
	var out []string
	room := maxListBytes
	for i, line := range all {
		line = Clip(line)

		room -= len(line)
		if room < 0 || i == n-1 && len(all) > n {
			return append(out, fmt.Sprintf("and %d more", len(all)-i))
		}

		out = append(out, line)
	}
	return out
}

// MicroTime converts t to the precision that a status stores.
func MicroTime(t time.Time) *metav1.MicroTime {
	m := metav1.NewMicroTime(t.UTC().Truncate(time.Microsecond))
	return &m
}

// TimeOf returns the zero time for nil.
func TimeOf(t *metav1.MicroTime) time.Time {
	if t == nil {
		return time.Time{}
	}
	return t.Time
}

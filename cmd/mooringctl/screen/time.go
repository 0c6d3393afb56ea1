package screen

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/duration"
)

// Age formats the time since t as kubectl does.
func Age(now time.Time, t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return duration.HumanDuration(now.Sub(t))
}

// OptionalAge is like Age, but returns "" for nil.
func OptionalAge(now time.Time, t *metav1.Time) string {
	if t == nil {
		return ""
	}
	return Age(now, t.Time)
}

// Due is Until for a metav1.Time.
func Due(now time.Time, t *metav1.Time) string {
	if t == nil {
		return ""
	}
	return Until(now, &metav1.MicroTime{Time: t.Time})
}

// Until formats the time until t, such as "in 5m" or "past". It returns "" for nil.
func Until(now time.Time, t *metav1.MicroTime) string {
	if t == nil {
		return ""
	}
	left := t.Sub(now)
	if left <= 0 {
		return "past"
	}
	return "in " + duration.HumanDuration(left)
}

// EndsSuffix returns a suffix such as ", ends in 5m", or "" if t is nil or in the past.
func EndsSuffix(now time.Time, t *metav1.MicroTime) string {
	if t == nil || !t.After(now) {
		return ""
	}
	return ", ends " + Until(now, t)
}

package kube

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/duration"
)

func table(w io.Writer, head ...string) *tabwriter.Writer {
	t := tabwriter.NewWriter(w, 0, 8, 2, ' ', 0)
	fmt.Fprintln(t, strings.Join(head, "\t"))
	return t
}

// row prints a table row on one line. Empty cells are printed as a dash.
func row(t io.Writer, cells ...any) {
	s := make([]string, len(cells))
	for i, cell := range cells {
		s[i] = oneLine(fmt.Sprint(cell))
		if s[i] == "" {
			s[i] = "-"
		}
	}
	fmt.Fprintln(t, strings.Join(s, "\t"))
}

// oneLine collapses whitespace and removes control characters, so that untrusted text cannot break a
// table or control the terminal.
func oneLine(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return -1
		}
		return r
	}, strings.Join(strings.Fields(s), " "))
}

// age formats the time since t as kubectl does.
func (c *command) age(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return duration.HumanDuration(c.now().Sub(t))
}

// ago is Age for a time that may be nil.
func (c *command) ago(t *metav1.Time) string {
	if t == nil {
		return ""
	}
	return c.age(t.Time)
}

// due is Until for a metav1.Time.
func (c *command) due(t *metav1.Time) string {
	if t == nil {
		return ""
	}
	return c.ends(&metav1.MicroTime{Time: t.Time})
}

// ends formats the time until t, such as "in 5m" or "past". It returns "" for nil.
func (c *command) ends(t *metav1.MicroTime) string {
	if t == nil {
		return ""
	}
	left := t.Sub(c.now())
	if left <= 0 {
		return "past"
	}
	return "in " + duration.HumanDuration(left)
}

// left returns a suffix such as ", ends in 5m", or "" if t is nil or in the past.
func (c *command) left(t *metav1.MicroTime) string {
	if t == nil || !t.After(c.now()) {
		return ""
	}
	return ", ends " + c.ends(t)
}

// unmet returns the reason and message of the first condition that is false.
func unmet(all []metav1.Condition) string {
	for _, c := range all {
		if c.Status == metav1.ConditionFalse {
			return c.Reason + ": " + c.Message
		}
	}
	return ""
}

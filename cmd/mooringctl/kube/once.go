package kube

import (
	"errors"
	"slices"
	"strings"
)

// The controller copies the reason for a rejection into targets, conditions and events. This file makes sure that a
// command prints it only once.

// expectError tells the reporter that the command is about to fail with err, which may be nil.
func (r *reporter) expectError(err error) {
	if err != nil {
		r.elsewhere, r.reference = r.withoutRepeat(err).Error(), "see the error below"
	}
}

// tellMessage prints a subject and its message, unless that repeats the last line with the same key.
func (r *reporter) tellMessage(about, subject, message string) {
	message = oneLine(message)
	if message == "" {
		r.tell(about, subject)
		return
	}
	line := oneLine(subject + ": " + message)
	if r.told[about] == line {
		return
	}
	if r.shownElsewhere(message) {
		r.tell(about, subject+": "+r.reference)
	} else {
		r.tell(about, subject+": "+r.shorten(message))
		r.printed = append(r.printed, message)
	}
	r.told[about] = line
}

// shownElsewhere reports whether the command's error or table contains message, which the controller may have truncated.
func (r *reporter) shownElsewhere(message string) bool {
	return r.elsewhere != "" && strings.Contains(oneLine(r.elsewhere), strings.TrimSuffix(oneLine(message), "…"))
}

// shorten replaces the end of text with a reference if it quotes a message that was already printed.
func (r *reporter) shorten(text string) string {
	for _, message := range r.printed {
		if head, ok := strings.CutSuffix(oneLine(text), ": "+message); ok {
			return head + ": see above"
		}
	}
	return text
}

// withoutRepeat shortens a failure whose reason was already printed.
func (r *reporter) withoutRepeat(err error) error {
	var f *Failure
	if !errors.As(err, &f) {
		return err
	}
	if short := r.shorten(err.Error()); short != err.Error() {
		return &Failure{err: errors.New(short), status: f.status}
	}
	return err
}

// joinDistinct joins the errors of independent requests, which have the form "action: cause". It keeps one error per
// cause, so an unreachable API server is reported once.
func joinDistinct(errs ...error) error {
	var kept []error
	var causes []string
	for _, err := range errs {
		if err == nil {
			continue
		}
		if _, cause, ok := strings.Cut(err.Error(), ": "); !ok || !slices.Contains(causes, cause) {
			kept, causes = append(kept, err), append(causes, cause)
		}
	}
	return errors.Join(kept...)
}

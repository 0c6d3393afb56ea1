package progress

import (
	"errors"
	"strings"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
)

// The controller copies the reason for a rejection into targets, conditions and events. This file makes sure that a
// command prints it only once.

// ExpectError tells the reporter that the command is about to fail with err, which may be nil.
func (r *Reporter) ExpectError(err error) {
	if err != nil {
		r.ReferTo(r.WithoutRepeat(err).Error(), "see the error below")
	}
}

// ReferTo makes the reporter print reference in place of any message that is part of text.
func (r *Reporter) ReferTo(text, reference string) {
	r.elsewhere = text
	r.reference = reference
}

// printMessage prints a subject and its message, unless that repeats the last line with the same key.
func (r *Reporter) printMessage(about, subject, message string) {
	message = screen.OneLine(message)
	if message == "" {
		r.print(about, subject)
		return
	}

	line := screen.OneLine(subject + ": " + message)
	if r.lastLine[about] == line {
		return
	}
	if r.ShownElsewhere(message) {
		r.print(about, subject+": "+r.reference)
	} else {
		r.print(about, subject+": "+r.shorten(message))
		r.printed = append(r.printed, message)
	}
	r.lastLine[about] = line
}

// ShownElsewhere reports whether the command's error or table contains message, which the controller may have truncated.
func (r *Reporter) ShownElsewhere(message string) bool {
	return r.elsewhere != "" && strings.Contains(screen.OneLine(r.elsewhere), strings.TrimSuffix(screen.OneLine(message), "…"))
}

// shorten replaces the end of text with a reference if it quotes a message that was already printed.
func (r *Reporter) shorten(text string) string {
	for _, message := range r.printed {
		if head, ok := strings.CutSuffix(screen.OneLine(text), ": "+message); ok {
			return head + ": see above"
		}
	}
	return text
}

// WithoutRepeat shortens a failure whose reason was already printed.
func (r *Reporter) WithoutRepeat(err error) error {
	var f *plugin.Failure
	if !errors.As(err, &f) {
		return err
	}
	if short := r.shorten(err.Error()); short != err.Error() {
		return plugin.Reword(f, short)
	}
	return err
}

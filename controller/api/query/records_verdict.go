package query

import (
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/api/verdict"
)

var recordWords = verdict.Words[string]{Good: "complete", Unknown: "incomplete"}

// Verdict is good if the reply lacks no record that can match.
func (r *Records) Verdict() verdict.Verdict {
	var names []string
	for _, m := range r.Members {
		names = append(names, m.Name)
	}
	if names == nil {
		return verdict.Unknown("no member was searched").Lacking(r.Failures()...)
	}

	scope := fmt.Sprintf("the records of %s from %s to %s", someOf(names), r.From.UTC().Format(time.RFC3339),
		r.To.UTC().Format(time.RFC3339))
	return verdict.Good(scope, "asked the agents of "+units.Counted(len(names), "member")).Lacking(r.Failures()...)
}

// Headline says whether the answer is complete, and for what.
func (r *Records) Headline() string {
	v := r.Verdict()
	text := "The answer is " + recordWords.Of(v)
	for _, scope := range v.Basis().Scope {
		text += " for " + scope
	}
	return text + "."
}

// conclude makes the verdict a part of the JSON.
func (r *Records) conclude() {
	v := r.Verdict()
	r.Result = recordWords.Of(v)
	r.Basis = v.Basis()
}

package advice

import "slices"

// aftermath has the actions that follow an event, whose end repairs nothing.
var aftermath = slices.Concat(
	RaiseMemory, ShrinkStatement, FindRestartCause, ReadServerLog, KeepDamagedCopy, CheckFailingDisk,
	IdentifyClient, ReviewDrop, ReviewAccounts, ReviewRuleMatch, reviewBlocker,
)

// againstBlocker has the actions that concern a blocker while it exists.
var againstBlocker = slices.Concat(EndBlocker, listSessions, confirmBlocker, keepBlocker)

// AfterEnd returns what is left to do when a finding has ended. A remedy may already have been applied, so it has none.
func (a Advice) AfterEnd() (left Advice) {
	for _, step := range a {
		switch {
		case againstBlocker.has(step.Action):
			return reviewBlocker
		case aftermath.has(step.Action):
			left = append(left, step)
		}
	}
	return left
}

func (a Advice) has(action string) bool {
	return slices.ContainsFunc(a, func(s Step) bool { return s.Action == action })
}

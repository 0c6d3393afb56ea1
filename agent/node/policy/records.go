package policy

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// These repeat the patterns of the CRD. The probe's automaton relies on those of tags.
const (
	tagName    = `[a-zA-Z][a-zA-Z0-9_.-]{0,31}`
	tagLiteral = `[a-zA-Z0-9 _.,:;=|@#()-]`
)

var (
	tagKey         = regexp.MustCompile(`^` + tagName + `$`)
	leadingComment = regexp.MustCompile(fmt.Sprintf(`^(%[2]s*\{(%[1]s)?\}(%[2]s+\{(%[1]s)?\}){0,5}%[2]s*)?$`, tagName, tagLiteral))
	ruleName       = regexp.MustCompile(`^[a-z0-9-]{1,63}$`)
)

func checkRecords(s state.StatementsPolicy) error {
	for key := range strings.FieldsSeq(s.Tags.Keys) {
		if !tagKey.MatchString(key) {
			return fmt.Errorf("tag key %q must be a name such as route", key)
		}
	}
	if !leadingComment.MatchString(s.Tags.LeadingComment) {
		return fmt.Errorf("leading comment %q must be a form such as {system}|{code}", s.Tags.LeadingComment)
	}

	for _, rule := range s.AuditRules.List() {
		if !ruleName.MatchString(rule.Name) || len(rule.Tables) == 0 {
			return fmt.Errorf("audit rule %q needs a name in lower case, and a table", rule.Name)
		}
	}
	return nil
}

package login

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/api/verdict"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/deploy/probes"
)

// featureState says whether a feature works.
type featureState string

const (
	works       featureState = "works"
	lacksGrants featureState = "lacks grants"
	// starting means that the account has the grants, and the policy has not reached every agent yet.
	starting featureState = "starting"
	unknown  featureState = "unknown"
	off      featureState = "off"
)

// shownGrants limits the grants that are printed for one feature. -o json has all.
const shownGrants = 20

// report is the result of a check.
type report struct {
	Policy             string               `json:"policy"`
	Members            int                  `json:"members"`
	Failures           []query.LoginFailure `json:"failures,omitempty"`
	OnPreviousPassword []string             `json:"onPreviousPassword,omitempty"`
	Features           []featureReport      `json:"features"`
	// wide also prints the grants of the features that are off.
	wide bool
}

type featureReport struct {
	Name    probes.Feature       `json:"name"`
	State   featureState         `json:"state"`
	Detail  string               `json:"detail,omitempty"`
	Missing []query.MissingGrant `json:"missing,omitempty"`
}

func (s *setup) query(ctx context.Context) (*query.Login, error) {
	checked, err := query.KindLogin.Ask(ctx, s.Queries(s.session), s.policy.Namespace, query.PolicyRequest{Policy: s.policy.Name})
	if err != nil {
		return nil, s.APIError("check the login", err)
	}
	return checked, nil
}

// onlyCheck fails unless every enabled feature works on every member.
func (s *setup) onlyCheck(ctx context.Context) (err error) {
	setUp := fmt.Sprintf("run `%s login %s -n %s`", s.Name, s.policy.Name, s.policy.Namespace)
	if s.policy.Spec.Probe == nil {
		return plugin.Failf("policy %q has no login: %s", s.policy.Name, setUp)
	}

	s.checked, err = s.query(ctx)
	if err != nil {
		return err
	}
	result := s.newReport()
	if err := s.Print(result, func() error { return result.print(s.Out) }); err != nil {
		return err
	}

	return plugin.Conclude(result.verdict(setUp))
}

// verdict takes the step that prints the script.
func (r *report) verdict(setUp string) verdict.Verdict {
	switch {
	case r.isPostponed():
		return verdict.Unknown(fmt.Sprintf("the login of policy %q was not checked on every member: check again in a minute", r.Policy))
	case r.needsScript():
		return verdict.Bad(fmt.Sprintf("the login of policy %q is not complete: for its script, %s", r.Policy, setUp))
	case r.has(starting):
		return verdict.Unknown(fmt.Sprintf("policy %q has not reached every agent yet: check again in a minute", r.Policy))
	}
	return verdict.Good("policy "+r.Policy, "each enabled feature works on "+units.Counted(r.Members, "member"))
}

func (s *setup) newReport() *report {
	r := &report{
		Policy:             s.policy.Name,
		Members:            s.checked.Members,
		Failures:           s.checked.Failures,
		OnPreviousPassword: s.checked.OnPreviousPassword,
		wide:               s.Format == "wide",
	}
	for _, name := range probes.Features(s.engine()) {
		r.Features = append(r.Features, s.judge(name))
	}
	return r
}

func (s *setup) judge(name probes.Feature) featureReport {
	checked := query.LoginFeature{Unknown: "no member was checked"}
	for _, f := range s.checked.Features {
		if f.Name == string(name) {
			checked = f
		}
	}

	f := featureReport{Name: name}
	for _, grant := range checked.Missing {
		if s.wants(name, grant.Database) {
			f.Missing = append(f.Missing, grant)
		}
	}

	switch {
	case !slices.Contains(s.enabled(), name):
		f.State = off
		f.Detail = "to enable it, add --features " + string(name)
		if len(f.Missing) > 0 {
			f.Detail += "; it lacks " + units.Counted(len(f.Missing), "grant") + ", which -o wide lists"
		}
	case len(f.Missing) > 0:
		f.State = lacksGrants
		f.Detail = checked.Unknown
	case checked.Unknown != "":
		f.State = unknown
		f.Detail = checked.Unknown
	case len(s.checked.Failures) > 0:
		f.State = unknown
		f.Detail = "the members that were checked have its grants"
	case len(checked.Disabled) > 0:
		f.State = starting
		f.Detail = "the policy has not reached " + list(checked.Disabled)
	default:
		f.State = works
	}
	return f
}

// wants reports whether the script would make a feature's grants in a database. "" stands for the whole server.
func (s *setup) wants(name probes.Feature, database string) bool {
	planned := s.plannedDatabases()
	switch {
	case database == "":
		return true
	case slices.Contains(probes.SystemDatabases(s.engine()), database):
		return false
	}
	return name != probes.Plans || len(planned) == 0 || slices.Contains(planned, database)
}

func (r *report) has(state featureState) bool {
	return slices.ContainsFunc(r.Features, func(f featureReport) bool { return f.State == state })
}

// isPostponed reports whether all that is missing is the result of members whose agents had no time.
func (r *report) isPostponed() bool {
	isFault := func(f query.LoginFailure) bool { return !f.Busy }
	return len(r.Failures) > 0 && !slices.ContainsFunc(r.Failures, isFault) && !r.has(lacksGrants) && len(r.OnPreviousPassword) == 0
}

func (r *report) needsScript() bool {
	return r.has(lacksGrants) || r.has(unknown) || len(r.Failures)+len(r.OnPreviousPassword) > 0
}

func (r *report) print(out io.Writer) error {
	table := screen.Table(out, "FEATURE", "STATE", "DETAIL")
	for _, f := range r.Features {
		screen.Row(table, f.Name, f.State, f.Detail)
	}
	if err := table.Flush(); err != nil {
		return fmt.Errorf("print: %w", err)
	}

	for _, failure := range r.Failures {
		fmt.Fprintf(out, "\nNot checked on %s: %s\n", list(failure.Members), screen.OneLine(failure.Reason))
	}
	if len(r.OnPreviousPassword) > 0 {
		fmt.Fprintf(out, "\nThe previous password is still in use on %s.\n", list(r.OnPreviousPassword))
	}
	for _, f := range r.Features {
		if f.State == lacksGrants || r.wide && len(f.Missing) > 0 {
			r.printMissing(out, f)
		}
	}
	return nil
}

func (r *report) printMissing(out io.Writer, f featureReport) {
	fmt.Fprintf(out, "\n%s lacks:\n", f.Name)
	for _, grant := range f.Missing[:min(len(f.Missing), shownGrants)] {
		var notes []string
		if grant.Database != "" {
			notes = append(notes, "database "+grant.Database)
		}
		if len(grant.Members) < r.Members {
			notes = append(notes, "on "+list(grant.Members))
		}
		if grant.NoObject {
			notes = append(notes, "the script must create its object first")
		}
		fmt.Fprintf(out, "  %s%s\n", screen.Clean(grant.Statement), screen.Prefixed("  -- ", screen.OneLine(strings.Join(notes, "; "))))
	}

	if len(f.Missing) > shownGrants {
		fmt.Fprintf(out, "  and %d more, which --check -o json lists\n", len(f.Missing)-shownGrants)
	}
}

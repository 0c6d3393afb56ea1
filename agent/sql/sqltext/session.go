package sqltext

import (
	"bytes"
	"strings"
)

// Action is what a statement does with the state of its session.
type Action uint8

// The actions. Those up to SetEncoding change a setting.
const (
	SetDatabase Action = iota
	SetRole
	SetAuthorization
	SetApplication
	SetEncoding
	Prepare
	// Deallocate without a name applies to all prepared statements.
	Deallocate
	// BeginBackup starts the backup or takes the lock that Name describes. EndBackup ends that of the same Name.
	BeginBackup
	EndBackup
	Execute
	Commit
	Rollback
	RollbackToSavepoint
	// Run stands for one or more other statements.
	Run
)

// Step is one action of a text.
type Step struct {
	Action Action
	// Name is the value of the setting, or the name of the prepared statement. It can come from a string, so use it
	// only if the server has accepted the statement.
	Name string
	// Local is true if the setting ends with the transaction, and Default if it returns to that of the login.
	Local, Default bool
	// Unknown is true if the value cannot be determined, or the statement may not have run.
	Unknown bool
	// Function is true for a call of set_config.
	Function bool
	// Text is the statement of a Prepare, with its literals.
	Text []byte
}

// uncertain drops what may have been misread. The name of a backup does not come from the text.
func (s Step) uncertain() Step {
	out := Step{Action: s.Action, Local: s.Local, Function: s.Function, Unknown: true}
	if s.Action == BeginBackup || s.Action == EndBackup {
		out.Name = s.Name
	}
	return out
}

// Steps returns the actions of a MySQL or PostgreSQL text in order, or nil if it neither changes nor uses the
// state of its session. If d lacks Complete, the last statement is taken to be truncated.
func Steps(d Dialect, text []byte) []Step {
	if isSingle(text) && !mentionsSessionFunction(text) && newScanner(d, text).accept("select", "insert", "update", "delete") {
		return nil
	}

	parts, certain := split(d, text)
	var steps []Step
	for i, part := range parts {
		s := newScanner(d, part)
		cut := i == len(parts)-1 && d&Complete != Complete
		for _, step := range s.statement() {
			if !certain || s.uncertain || cut {
				step = step.uncertain()
			}
			if step.Action != Run || step.Function || len(steps) == 0 || steps[len(steps)-1].Action != Run {
				steps = append(steps, step)
			}
		}
	}

	for i, step := range steps {
		// The reply shows how the last statement has ended a transaction.
		if step.Action <= Execute || step.Function || step.Action != Run && i < len(steps)-1 {
			return steps
		}
	}
	return nil
}

// mentionsSessionFunction reports whether a text can call set_config or a function for backups, without lexing it.
func mentionsSessionFunction(text []byte) bool {
	const (
		config = "config"
		backup = "backup"
	) // they have the same length
	for part := range bytes.SplitSeq(text, []byte{'_'}) {
		start := part[:min(len(part), len(config))]
		if bytes.EqualFold(start, []byte(config)) || bytes.EqualFold(start, []byte(backup)) {
			return true
		}
	}
	return false
}

func defaults(actions ...Action) (steps []Step) {
	for _, a := range actions {
		steps = append(steps, Step{Action: a, Default: true})
	}
	return steps
}

func (s *scanner) statement() []Step {
	switch first, pg := s.next(), s.lexer.pg; {
	case first.is("select") && pg:
		return s.postgresCalls()
	case first.is("flush", "lock", "unlock", "backup") && !pg:
		return append([]Step{{Action: Run}}, s.mysqlBackup(first)...)
	case first.is("set") && pg && s.accept("synchronize_seqscans"):
		return s.postgresDump()
	case first.is("use") && !pg:
		return []Step{s.last(Step{Action: SetDatabase, Name: s.name()})}
	case first.is("set") && !pg:
		return s.mysqlSet()
	case first.is("reset") && pg && s.accept("all"):
		return defaults(SetApplication, SetEncoding)
	case first.is("set", "reset") && pg:
		return s.postgresSet(first.is("reset"))
	case first.is("discard") && s.accept("all"):
		return defaults(SetAuthorization, SetRole, SetApplication, SetEncoding, Deallocate)
	case first.is("prepare") && !(pg && s.accept("transaction")):
		return []Step{s.prepare()}
	case first.is("deallocate"):
		s.accept("prepare")
		if s.accept("all") {
			return defaults(Deallocate)
		}

		return []Step{{Action: Deallocate, Name: s.statementName()}}
	case first.is("execute") && !s.accept("immediate"):
		return []Step{{Action: Execute, Name: s.statementName()}}
	case first.is("begin", "start") && s.accept("", "work", "transaction", "isolation", "read"):
		return nil
	case first.is("commit", "end") && pg:
		return []Step{{Action: Commit}}
	case first.is("rollback", "abort") && pg:
		s.accept("work", "transaction")
		if s.accept("to") {
			return []Step{{Action: RollbackToSavepoint}}
		}

		return []Step{{Action: Rollback}}
	}
	return []Step{{Action: Run}}
}

// last returns a step that is valid only if the statement ends here.
func (s *scanner) last(step Step) Step {
	if !s.accept("") {
		s.uncertain = true
	}
	return step
}

func (s *scanner) statementName() string {
	if s.lexer.pg {
		return s.name()
	}
	return strings.ToLower(s.name())
}

// prepare reads "name [(types)] AS statement" or "name FROM 'statement'". A variable leaves Text empty.
func (s *scanner) prepare() Step {
	step := Step{Action: Prepare, Name: s.statementName()}
	rest := *s
	for t := rest.next(); t.kind != none && !t.is("as", "from"); {
		t = rest.next()
	}
	if s.lexer.pg {
		step.Text = s.lexer.text[rest.at:]
	} else if t := rest.next(); t.kind == lit && rest.accept("") {
		step.Text = t.value
	}

	if rest.uncertain {
		step.Text = nil
	}
	return step
}

var postgresSettings = map[string]Action{
	"role": SetRole, "authorization": SetAuthorization, "session_authorization": SetAuthorization,
	"application_name": SetApplication, "client_encoding": SetEncoding, "names": SetEncoding,
}

func (s *scanner) postgresSet(reset bool) []Step {
	local := s.accept("local")
	s.accept("session")
	s.accept("session") // of SESSION AUTHORIZATION
	action, ok := postgresSettings[strings.ToLower(s.name())]
	if !ok || s.accept(".") {
		return nil
	}

	s.accept("to", "=")
	step := Step{Action: action, Local: local, Default: reset || s.accept("default")}
	if !step.Default {
		step.Name = s.name()
	}
	if action == SetRole && step.Name == "none" {
		step.Name = ""
	}
	if !s.accept("password") { // openGauss requires the role's password
		step = s.last(step)
	}

	if action == SetAuthorization {
		return []Step{step, {Action: SetRole, Local: local}}
	}
	return []Step{step}
}

// postgresCalls finds the backups that a query starts or stops, and the settings that it can change with set_config.
// Their values are expressions.
func (s *scanner) postgresCalls() []Step {
	steps := []Step{{Action: Run}}
	for t := s.next(); t.kind != none; t = s.next() {
		steps = append(steps, s.postgresBackup(t)...)
		if !t.is("set_config") || !s.accept("(") {
			continue
		}

		steps[0].Function = true
		setting := s.next()
		action, ok := postgresSettings[strings.ToLower(string(setting.value))]
		if setting.kind != lit {
			action = SetRole
			ok = true
		}
		if ok {
			steps = append(steps, Step{Action: action, Unknown: true, Function: true})
		}
	}
	return steps
}

func (s *scanner) mysqlSet() (steps []Step) {
	if s.accept("role") {
		return []Step{s.last(s.mysqlRoles())}
	}

	for before, t := (scanned{}), s.next(); t.kind != none; before, t = t, s.next() {
		starts := before.is("", ",")
		switch {
		case starts && (t.is("names", "charset") || t.is("character", "char") && s.accept("set")):
			steps = append(steps, Step{Action: SetEncoding, Name: s.name()})
		case t.is("character_set_client"):
			steps = append(steps, Step{Action: SetEncoding, Unknown: true}) // any scope, and any expression
		}
	}
	return steps
}

// mysqlRoles reads a list of roles, each with an optional host.
func (s *scanner) mysqlRoles() Step {
	if s.accept("default") {
		return Step{Action: SetRole, Default: true}
	}
	roles := s.name()
	for len(roles) < longestName && s.accept(",", "@") {
		roles += string(s.lexer.text[s.at-1])
		roles += s.name()
	}
	return Step{Action: SetRole, Name: roles}
}

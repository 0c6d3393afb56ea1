package chaos

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/sql/sqlmatch"
)

// unmatchedHelp is appended to the help text of statement faults.
const unmatchedHelp = " Statements whose text the agent cannot see are not affected: those sent with TLS or compression, and those prepared before the agent observed the connection or while it could not read statement texts."

func statementDelay() Kind {
	return Kind{
		Name:   "statement-delay",
		Help:   "Delays one statement on its way to the instance. Other statements run at full speed." + drainHelp + unmatchedHelp,
		Family: Net,
		// A statement that another fault has altered can no longer be recognized.
		actions:     []action{holdPackets, alterStatements},
		Needs:       "net-delay",
		Ending:      SelfExpiring,
		MaxDuration: MaxDuration,
		Params: append([]Param{
			statementParam(),
			{Name: "delay", Help: "latency added to each matching statement, from 1µs to 1m", Required: true, Example: "100ms"},
		}, trafficParams()...),
		plan: func(p *params) build {
			return statementRule(p, change.NetRule{Delay: p.duration("delay", minDelay, maxDelay)})
		},
	}
}

func statementError() Kind {
	return Kind{
		Name:        "statement-error",
		Help:        "Fails one statement with the server's own syntax error by corrupting its text in transit, so no part of it is executed. Other statements run normally." + unmatchedHelp,
		Family:      Net,
		actions:     []action{alterStatements},
		Needs:       "net-loss",
		Ending:      SelfExpiring,
		MaxDuration: MaxDuration,
		Params: append([]Param{
			statementParam(),
			{Name: "percent", Help: "percentage of matching statements that fail, from 0.0001 to 100", Default: "100", Example: "50"},
		}, trafficParams()...),
		plan: func(p *params) build { return statementRule(p, change.NetRule{SpoiltPPM: p.percent("percent")}) },
	}
}

func statementParam() Param {
	return Param{
		Name: "statement", Help: "statement text as shown by the dashboards and mooringctl top, or a prefix followed by ...",
		Required: true, Example: "select * from accounts where id = ?",
	}
}

// forStatement reports whether the fault targets one statement.
func (k Kind) forStatement() bool {
	return slices.ContainsFunc(k.Params, func(p Param) bool { return p.Name == "statement" })
}

// checkPlaintextClients rejects a target whose clients encrypt their statements.
func checkPlaintextClients(t Target) error {
	if t.Sealed != nil && t.Sealed() {
		return fmt.Errorf("recent clients of instance %q used TLS, so the agent cannot match their statements: "+
			"use a network fault such as net-delay, or connect the clients under test without TLS", t.Instance.ID)
	}
	return nil
}

// statementRule returns a builder that limits r to requests with the selected statement, in the target's
// wire protocol.
func statementRule(p *params, r change.NetRule) build {
	r.Statement = p.statement("statement")
	r.Peers = p.peers("peers")
	r.Ports = p.ports("ports")
	return func(t Target, deadline time.Duration) ([]change.Change, error) {
		r := r
		r.Protocol = string(t.Instance.Engine.Wire())
		r.Server = t.Instance.ID
		if r.Protocol == "" {
			return nil, fmt.Errorf("cannot match statements of instance %q: the wire protocol of engine %q is not supported", t.Instance.ID,
				t.Instance.Engine)
		}

		expression, err := sqlmatch.Expression(sqlmatch.Protocol(r.Protocol), r.Statement)
		var a *sqlmatch.Automaton
		if err == nil {
			a, err = sqlmatch.Compile(expression)
		}
		if err == nil && a.Cut && !sqlmatch.Open(r.Statement) {
			err = fmt.Errorf("only the first %d bytes are compared, so other statements with the same prefix would also match: to accept that, specify a prefix followed by three dots (...)", sqlmatch.Window)
		}
		if err != nil {
			return nil, fmt.Errorf("statement %q: %w", r.Statement, err)
		}
		return netRuleForAll(r)(t, deadline)
	}
}

// statement parses a statement that is valid in at least one supported protocol.
func (p *params) statement(name string) string {
	value, ok := p.values[name]
	if !ok {
		return ""
	}

	var why error
	for _, protocol := range []sqlmatch.Protocol{sqlmatch.Redis, sqlmatch.MongoDB, sqlmatch.MySQL, sqlmatch.PostgreSQL} {
		_, why = sqlmatch.Expression(protocol, value)
		if why == nil {
			return strings.TrimSpace(value)
		}
	}

	p.malformed(name, "the text of a statement, such as select * from accounts where id = ?; "+why.Error())
	return ""
}

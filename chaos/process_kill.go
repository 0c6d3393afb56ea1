package chaos

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// signals lists the signals that terminate a server or that it can handle. Stop signals are excluded,
// because nothing would resume the server.
var signals = []string{
	"KILL", "TERM", "INT", "QUIT", "ABRT", "SEGV", "BUS", "FPE", "ILL", "PIPE", "ALRM", "XCPU", "XFSZ", "HUP", "USR1", "USR2",
}

func processKill() Kind {
	return Kind{
		Name:        "process-kill",
		Help:        "Sends a signal to the server's main process once. The effect cannot be rolled back.",
		Family:      Process,
		Symptom:     LostConnections,
		Needs:       "process-kill",
		Ending:      OneShot,
		Ends:        EndsServer,
		MaxDuration: MaxDuration,
		Params: []Param{
			{
				Name:    "signal",
				Help:    "signal to send: KILL, TERM, INT, QUIT, ABRT, SEGV, BUS, FPE, ILL, PIPE, ALRM, XCPU, XFSZ, HUP, USR1 or USR2; the last three make some servers reload settings or reopen logs, and terminate others",
				Default: "KILL",
				Example: "TERM",
			},
			riskParam(),
		},
		plan: planProcessKill,
	}
}

func planProcessKill(p *params) build {
	signal := p.choice("signal", signals...)
	return func(t Target, _ time.Duration) ([]change.Change, error) {
		in := t.Instance
		if err := checkMainProcess(in); err != nil {
			return nil, err
		}
		return []change.Change{
			{Class: change.Signal, Signal: &change.SignalSent{PID: in.MainPID, Started: in.MainStarted, Signal: signal}},
		}, nil
	}
}

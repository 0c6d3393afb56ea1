package monitor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/bpf/probe"
)

const (
	tlsTextOff = "the statements, errors and logins of TLS clients are not read, so most incidents get no cause: " +
		"run `kubectl mooring install --tls-text`, set the Helm value agent.tlsText=true, " +
		"or start the agent with --tls-text-by-default"
	tlsTextOffByPolicy = "the statements, errors and logins of TLS clients are not read where a policy has " +
		"tlsText: false, which overrides --tls-text-by-default"
	tlsTextPartial = "some encrypted requests could not be read, " +
		"for example on connections that were busy when reading started"
	// maxTLSDetail limits the reasons in a check, which becomes a metric label.
	maxTLSDetail = 400
)

// tlsChecks tells doctor what is not read of the instances that have had TLS clients.
func tlsChecks(node state.StatementsPolicy, instances []state.InstanceStatus) (checks []state.Capability) {
	var off bool
	var reasons []string
	for i := range instances {
		switch in, s := &instances[i], instances[i].Statements; {
		case s == nil || s.Unread.Encrypted == 0:
		case in.Engine.Traits().OpaqueTLS:
			reasons = append(reasons, "the TLS of "+string(in.Engine)+" cannot be read")
		case s.TLSText == nil:
			off = true
		case s.TLSText.State != state.TLSTextOn:
			reasons = append(reasons, s.TLSText.Detail)
		case s.TLSText.NeededBy != "" && s.TLSText.Method == string(probe.TLSInPlace):
			reasons = append(reasons, s.TLSText.NeededBy+" is not read: "+s.TLSText.Detail)
		case s.TLSText.NeededBy != "": // tlsMethods names it
		case (state.Unread{Encrypted: s.Unread.Missed}).HidesErrors(s.Traffic.Requests):
			reasons = append(reasons, tlsTextPartial)
		}
	}

	switch {
	case off && node.TLSTextByDefault:
		checks = append(checks, state.Capability{Name: "tls-text", Detail: tlsTextOffByPolicy})
	case off:
		checks = append(checks, state.Capability{Name: "tls-text", Detail: tlsTextOff})
	}
	if len(reasons) > 0 {
		checks = append(checks, state.Capability{Name: "tls-text-support", Detail: tlsDetail(reasons)})
	}

	if methods := tlsMethods(instances); len(methods) > 0 {
		checks = append(checks, state.Capability{Name: "tls-text-method", OK: true, Detail: tlsDetail(methods)})
	}
	return checks
}

// tlsMethods describes how the instances with TLS clients are read. It names those that have uprobes.
func tlsMethods(instances []state.InstanceStatus) (methods []string) {
	for i := range instances {
		switch s := instances[i].Statements; {
		case s == nil || s.TLSText == nil || s.TLSText.Method == "":
		case s.TLSText.NeededBy != "" && s.TLSText.Method != string(probe.TLSInPlace):
			methods = append(methods, fmt.Sprintf("%s on %s, for %s", s.TLSText.Method, instances[i].Name, s.TLSText.NeededBy))
		case s.EncryptedConnections > 0:
			methods = append(methods, s.TLSText.Method)
		}
	}
	return methods
}

func tlsDetail(parts []string) string {
	slices.Sort(parts)
	return state.Truncate(strings.Join(slices.Compact(parts), "; "), maxTLSDetail, "…")
}

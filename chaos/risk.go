package chaos

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Risk is the lasting harm that a fault may do. The zero value means that there is none, or that the user accepts it.
type Risk struct {
	// Reason is a clause that explains the harm.
	Reason string
	// Known is false if the fault is harmful, but has only not been verified.
	Known bool
}

// Check returns an error if the risk needs acceptance. One that is not Known needs it only with requireVerified.
func (r Risk) Check(requireVerified bool) error {
	if r.Known || r.Reason != "" && requireVerified {
		return fmt.Errorf("%s: set accept=damage to run it anyway", r.Reason)
	}
	return nil
}

// RiskOf looks up a fault in the description of an engine.
func RiskOf(kind string, params map[string]string, engine state.Engine) Risk {
	k, _ := Find(kind) // an unknown kind is not harmful, because Validate rejects it
	if !k.harmful() || params["accept"] == damage {
		return Risk{}
	}

	d := engine.Description()
	if why := d.DamagingFaults[kind]; why != "" && params["directory"] != logDirectory {
		return Risk{fmt.Sprintf("%s can permanently damage %s, because %s", kind, engine, why), true}
	}

	tested := kind
	if k.Ends == EndsNode {
		tested = "container-kill" // the same to a server, because the file systems are synced
	}
	temporary := slices.Contains(d.RecoversOnTemporaryFiles, kind)
	if engine.Traits().Stateless || slices.Contains(d.RecoversFrom, tested) || temporary && onTemporaryFiles(params) {
		return Risk{}
	}
	reason := fmt.Sprintf("it is not verified that %s recovers from %s by itself and keeps its data", engine, kind)
	if temporary {
		reason += ", except with path=" + path.Join(tablesDirectory, temporaryFolder)
	}
	return Risk{Reason: reason}
}

// logDirectory is the name that a policy gives to the directory of logs.
const logDirectory = "log"

// temporaryFolder contains PostgreSQL's temporary files, in the data directory and in each tablespace.
const temporaryFolder = "pgsql_tmp"

func onTemporaryFiles(params map[string]string) bool {
	return slices.Contains(strings.Split(path.Clean(params["path"]), "/"), temporaryFolder)
}

// harmful reports whether lasting harm depends on the engine. Such kinds have an optional parameter accept. The others
// only slow a server down, cut it off or shut it down in order, or always need acceptance.
func (k Kind) harmful() bool {
	optional := func(p Param) bool { return p.Name == "accept" && !p.Required }
	return slices.ContainsFunc(k.Params, optional) && !k.graceful
}

// End is what a fault ends together with a server. It decides which storage survives.
type End int

// Values of End.
const (
	EndsNothing End = iota
	// EndsServer discards the server's memory and the file system of its container.
	EndsServer
	// EndsNode also discards the volumes that are in memory.
	EndsNode
	// EndsPod discards all volumes that live as long as the pod.
	EndsPod
)

// NeedsSurvival reports whether a fault needs evidence that the data of an engine survives the end of its server.
func NeedsSurvival(kind string, params map[string]string, engine state.Engine) bool {
	k, _ := Find(kind) // an unknown kind ends nothing
	return k.Ends != EndsNothing && params["accept"] != damage && !engine.Traits().Stateless
}

// SurvivalRisk is the risk of a fault that ends a server whose data may not survive. why is a clause.
func SurvivalRisk(kind string, engine state.Engine, server, why string) Risk {
	return Risk{Reason: fmt.Sprintf("it is not verified that %s recovers from %s with its data in %s, because %s",
		engine, kind, server, why)}
}

// RiskOn is RiskOf for one target.
func RiskOn(spec Spec, t Target) Risk {
	engine := t.Instance.Engine
	risk := RiskOf(spec.Kind, spec.Params, engine)
	if risk.Reason != "" || t.Persistence == nil || !NeedsSurvival(spec.Kind, spec.Params, engine) {
		return risk
	}
	return SurvivalRisk(spec.Kind, engine, "this instance", t.Persistence.Error())
}

// riskParam returns the confirmation parameter for harmful kinds that have no more specific one.
func riskParam() Param {
	return Param{
		Name: "accept", Default: none, Example: damage,
		Help: "damage to allow the fault where it is not verified that the database recovers by itself; otherwise none",
	}
}

// riskDamage describes the risk that riskParam confirms.
const riskDamage = "A database that is not verified to recover from this fault can lose data, or fail to start again."

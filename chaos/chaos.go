package chaos

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
)

// MaxDuration is the maximum duration of any fault. A user who needs more must start the fault again.
const MaxDuration = time.Hour

// Spec is a request for a fault.
type Spec struct {
	// UID identifies the fault. Specs with the same UID are the same request.
	UID string
	// Kind is the Name of a Kind.
	Kind string
	// Instance is the state.Instance.ID of the target.
	Instance string
	// Params are the parameters of the kind, as text.
	Params map[string]string
	// Duration is how long the fault lasts from the moment it is planned.
	Duration time.Duration
}

// Family groups the kinds of faults that can conflict with each other. See Kind.Excludes.
type Family string

// The families.
const (
	// Net faults affect an instance's packets.
	Net Family = "net"
	// IO faults affect an instance's file operations.
	IO Family = "io"
	// Process faults affect an instance's processes.
	Process Family = "process"
	// Custom faults run commands that the node's administrator has defined.
	Custom Family = "custom"
	// Node faults affect all instances on a node.
	Node Family = "node"
)

// Ending is the mechanism that ends a fault.
type Ending string

// The package documentation explains these mechanisms.
const (
	// SelfExpiring faults have a deadline that the kernel enforces.
	SelfExpiring Ending = "self-expiring"
	// LifetimeBound faults end when the agent's helper process exits.
	LifetimeBound Ending = "lifetime-bound"
	// Guarded faults are rolled back by a watchdog process, which starts before the fault.
	Guarded Ending = "guarded"
	// OneShot faults are single actions that cannot be rolled back.
	OneShot Ending = "one-shot"
	// SelfStarting faults end when the node has booted again, which happens automatically.
	SelfStarting Ending = "self-starting"
)

// Kind is one kind of fault.
type Kind struct {
	Name string
	// Help is a short description for users.
	Help string
	// Damage describes the permanent damage that the fault can do to the instance's data, if any. The
	// user must confirm it with the accept parameter.
	Damage string
	Family Family
	// Symptom is how the fault can harm clients.
	Symptom Symptom
	// actions let the fault share an instance with other faults of its family. Without any, it excludes them all:
	// memory-load, for example, would take the memory that memory-pressure makes the server release.
	actions []action
	// Needs is the name of the state.Capability the node must have.
	Needs string
	// ByController is true if the controller injects the fault instead of the agent.
	ByController bool
	// Ends is what the fault ends. graceful is true if the server gets time to shut down.
	Ends     End `json:"-"`
	graceful bool
	// OutsidePods is true if the fault applies only to instances outside pods, so experiments cannot use
	// it.
	OutsidePods bool
	// Ending is how the fault ends without intervention.
	Ending Ending
	// MaxDuration is the maximum duration of this kind, at most the package's MaxDuration.
	MaxDuration time.Duration
	// LongerThan is an exclusive lower bound on the duration. It is 0 for most kinds.
	LongerThan time.Duration
	Params     []Param
	// plan parses the parameters and records errors in p. The returned function is called only if there
	// are none.
	plan func(p *params) build
}

// WholeNode reports whether the fault affects every instance on the target's node. Only a
// ChaosExperiment can request such a fault, because the agent cannot assess the impact on database
// clusters.
func (k Kind) WholeNode() bool { return k.Family == Node }

// Recoverable reports whether the instance returns to its original state when the fault ends. For other
// faults, the duration is the deadline for starting.
func (k Kind) Recoverable() bool { return k.Ending != OneShot }

// damage is the value of the accept parameter that confirms the risk.
const damage = "damage"

// acceptParam returns the confirmation parameter for kinds that set Kind.Damage.
func acceptParam() Param {
	return Param{
		Name:     "accept",
		Help:     "must be damage, to confirm that this fault can cause permanent damage",
		Required: true,
		Example:  damage,
	}
}

// build returns the changes for a validated target, or an error if the parameters cannot apply to it.
type build func(t Target, deadline time.Duration) ([]change.Change, error)

// Param is one parameter of a kind.
type Param struct {
	Name string
	// Help describes the parameter's effect, unit and range.
	Help string
	// Default applies if the parameter is omitted. It is empty for a required parameter.
	Default  string
	Required bool
	// Usual marks an optional parameter that examples include, because the fault would otherwise have no
	// effect.
	Usual bool
	// Example is a valid value.
	Example string
}

// Target is the instance that a fault affects, with the facts that planning needs. The caller collects
// them, because planning does no I/O.
type Target struct {
	Instance state.Instance
	// Freezer is the file write that freezes the instance's cgroup, as planned by package cgroup. On
	// cgroup v1, the freezer has its own hierarchy. Only faults that freeze need it.
	Freezer change.FileChange
	// Controls are for faults that lower a limit.
	Controls Controls
	// First is PID 1 of the instance's container. Only container-kill needs it.
	First FirstProcess
	// Processes lists the instance's processes. Only process-hang needs it.
	Processes func() []TitledProcess
	// Pages explains why the instance might not detect a corrupted page, or is nil if it would. Only
	// kinds that can damage data need it.
	Pages error
	// Persistence explains why the server might not load its data again after a restart, or is nil if it would. Only
	// kinds that end a server need it.
	Persistence error
	// Command resolves a command that the node's administrator has allowed, and fills in its arguments
	// and target. Only custom-command needs it.
	Command func(name string, arguments map[string]string) (change.CommandRun, error)
	// Sealed reports whether recent application traffic was encrypted, ignoring local plaintext clients.
	// It is nil if that is unknown. Only statement faults need it.
	Sealed func() bool
	// ProxyPorts returns the ports of a proxy in the instance's network namespace that relays its clients, or those
	// among peers. Only statement faults and port filters need it.
	ProxyPorts func(peers []netip.Prefix) ([]uint16, error)
	// OtherDevice is the device of the directory that OtherVolume returns, if any. Controls.Disk and
	// Taken then refer to this device.
	OtherDevice state.Device
	// Others lists the instances on the node. It may include Instance.
	Others []state.Instance
	// RequireVerified rejects a harmful fault from which the engine is not verified to recover, unless it is accepted.
	RequireVerified bool
	// Charge is needed by faults that consume a resource.
	Charge
}

// Validate runs the checks that do not depend on the node, and returns all errors joined.
func Validate(spec Spec) error {
	_, _, err := parseSpec(spec)
	return err
}

// parseSpec finds the kind of spec and reads its parameters.
func parseSpec(spec Spec) (Kind, build, error) {
	k, err := Find(spec.Kind)
	if err != nil {
		return Kind{}, nil, err
	}

	var errs []error
	if spec.UID == "" {
		errs = append(errs, errors.New("the fault has no uid: set one so that the fault can be stopped"))
	}
	if spec.Instance == "" {
		errs = append(errs, errors.New("no instance is specified: a fault targets exactly one instance"))
	}

	switch {
	case spec.Duration <= 0:
		errs = append(errs, fmt.Errorf("invalid duration %v: specify a duration above 0 and at most %v", spec.Duration, k.MaxDuration))
	case spec.Duration <= k.LongerThan:
		errs = append(errs, fmt.Errorf("duration %v is too short: %s must last longer than %v", spec.Duration, k.Name, k.LongerThan))
	case spec.Duration > k.MaxDuration:
		errs = append(errs, fmt.Errorf("duration %v is too long: the maximum for %s is %v", spec.Duration, k.Name, k.MaxDuration))
	}

	p := newParams(k, spec.Params)
	if slices.Contains(k.Params, riskParam()) {
		p.choice("accept", none, damage)
	}

	b := unlessFatal(p, k.plan(p))
	return k, b, errors.Join(append(errs, p.errs...)...)
}

// Plan returns the changes that inject spec into t. active lists the faults on the node, and caps
// returns the node's capabilities. The duration starts at now, a CLOCK_BOOTTIME value. An error explains
// why the fault is impossible or unsafe, and what to do.
func Plan(spec Spec, t Target, active []state.Fault, caps func(string) state.Capability, now time.Duration) ([]change.Change, error) {
	k, b, err := parseSpec(spec)
	if err != nil {
		return nil, err
	}
	if spec.Instance != t.Instance.ID {
		return nil, fmt.Errorf("the fault targets instance %q but was planned for %q", spec.Instance, t.Instance.ID)
	}
	if err := RiskOn(spec, t).Check(t.RequireVerified); err != nil {
		return nil, fmt.Errorf("instance %q: %w", t.Instance.ID, err)
	}

	c, byHelper := k.capability(caps)
	if !k.ByController && !c.OK {
		return nil, fmt.Errorf("%s is not supported on this node (capability %s): %s", k.Name, k.Needs, c.Detail)
	}
	if err := k.checkTarget(t); err != nil {
		return nil, err
	}
	if err := k.conflicts(t.Instance, active); err != nil {
		return nil, err
	}

	changes, err := b(t, now+spec.Duration)
	if err == nil {
		err = checkNoSync(changes, caps)
	}
	if err == nil {
		err = k.checkOverlap(changes, t, active)
	}
	if err != nil {
		return nil, err
	}

	if byHelper {
		return denyByHelper(t, changes[0].IO), nil
	}
	return changes, nil
}

package collect

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/node/host"
)

// logins reads the credentials of a target: from a Secret for a pod, and from the logins file otherwise.
type logins struct {
	secrets *discovery.Secrets
	file    activeprobe.File
}

// Login implements active.Secrets.
func (l logins) Login(ctx context.Context, t activeprobe.Target) (*activeprobe.Login, error) {
	if t.Namespace == "" {
		return l.file.Login(ctx, t)
	}
	if l.secrets == nil {
		return nil, errors.New("pod discovery is disabled: start the agent with --kubernetes")
	}
	data, err := l.secrets.Get(ctx, t.Namespace, t.Spec.Secret)
	if err != nil {
		return nil, err
	}
	return activeprobe.LoginOf(data, t.Spec.TLS)
}

// RefusedFile is the state file of failed logins.
const RefusedFile = "refused-logins.json"

// Probes runs the active probes, which log in to databases.
type Probes struct {
	host   *host.Host
	log    *slog.Logger
	prober *activeprobe.Prober

	loginsFile string
	// stopped holds the instances whose stopped probe has been logged.
	stopped map[string]bool
	// enabled has the instances with a probe. The value is true if that includes plans.
	enabled map[string]bool
}

// NewProbes loads the failed logins and returns a Probes. secrets is nil outside Kubernetes. loginsFile lists the
// logins of instances outside Kubernetes, and can be empty.
func NewProbes(h *host.Host, secrets *discovery.Secrets, loginsFile string, log *slog.Logger) *Probes {
	prober := activeprobe.New(logins{secrets, activeprobe.File{Path: loginsFile}}, activeprobe.Dialer(h.ProcRoot()))
	prober.WatchExits(h.ProcRoot())
	pr := &Probes{host: h, log: log, prober: prober, loginsFile: loginsFile}
	if err := pr.restoreRefusals(); err != nil {
		log.Warn("cannot load the failed logins; the attempt count of each secret is reset", "component", "active", "err", err)
	}
	return pr
}

// Prober returns the prober, which the caller runs. Resizes and faults also use its credentials.
func (pr *Probes) Prober() *activeprobe.Prober { return pr.prober }

// restoreRefusals loads the saved login failures into the prober, and registers a callback that saves
// new ones.
func (pr *Probes) restoreRefusals() error {
	file := pr.host.Disk().File(RefusedFile)
	data, readErr := os.ReadFile(file.Path())
	if errors.Is(readErr, os.ErrNotExist) {
		readErr = nil
	}
	return errors.Join(readErr, pr.prober.Restore(data, func(data []byte) {
		file.Set(data)

		err := file.AwaitBriefly(context.Background()) // all probes wait meanwhile
		if err != nil {
			pr.log.Warn("cannot save the failed logins", "component", "active", "err", err)
		}
	}))
}

// Watch sets the instances to probe.
func (pr *Probes) Watch(instances []state.Instance) error {
	targets, err := pr.targets(instances)
	pr.prober.Set(targets)
	pr.enabled = make(map[string]bool, len(targets))
	for i := range targets {
		pr.enabled[targets[i].ID] = targets[i].Spec.Plans
	}
	return err
}

// Enabled reports whether an instance is configured for probes.
func (pr *Probes) Enabled(id string) bool {
	_, enabled := pr.enabled[id]
	return enabled
}

// Plans reports whether an instance's probe may ask for execution plans.
func (pr *Probes) Plans(id string) bool { return pr.enabled[id] }

// targets returns the instances to probe: pods whose policy enables probes, and standalone instances in
// the logins file. The prober itself reports unsupported engines.
func (pr *Probes) targets(instances []state.Instance) ([]activeprobe.Target, error) {
	var alone map[string]state.ProbeSpec
	var err error
	if pr.loginsFile != "" {
		alone, err = (activeprobe.File{Path: pr.loginsFile}).Specs()
		if err != nil {
			err = fmt.Errorf("active probes: %w", err)
		}
	}

	var targets []activeprobe.Target
	for i := range instances {
		in := &instances[i]
		t := activeprobe.Target{ID: in.ID, Engine: in.Engine, PID: in.MainPID, PIDs: in.PIDs, Ports: in.ClientPorts()}
		switch {
		case in.Declared != nil:
			t.Namespace = in.Namespace
			t.Spec = in.Declared.Probe
		case in.Source == "standalone":
			t.LoginID = loginID(in, instances, alone)
			t.Spec = alone[t.LoginID]
		}

		if t.Spec != (state.ProbeSpec{}) {
			targets = append(targets, t)
		}
	}
	return targets, err
}

// loginID returns the key of an instance's entry in the logins file. An ID depends on the order in which a cgroup's
// servers have started, so a port or a cgroup path also selects an instance, provided that it fits no other.
func loginID(in *state.Instance, all []state.Instance, entries map[string]state.ProbeSpec) string {
	if in.Engine.Gateway() {
		return in.ID
	}

	var inCgroup, onPort int
	for i := range all {
		if other := &all[i]; other.Cgroup.Path == in.Cgroup.Path && !other.Engine.Gateway() {
			inCgroup++
			if other.PortID() == in.PortID() {
				onPort++
			}
		}
	}

	has := func(key string) bool { _, ok := entries[key]; return ok }
	switch {
	case inCgroup == 1 && has(in.ID):
	case onPort == 1 && has(in.PortID()):
		return in.PortID()
	case inCgroup == 1 && has(in.Cgroup.Path):
		return in.Cgroup.Path
	}
	return in.ID
}

// Report adds the probe results to a snapshot.
func (pr *Probes) Report(next *state.Snapshot) error {
	found := pr.prober.Results()
	stopped := map[string]bool{}
	for i := range next.Instances {
		in := &next.Instances[i]
		in.Active = found[in.ID]
		if in.Active != nil && in.Statements != nil {
			in.Active.Digests = pr.prober.OwnDigests(in.ID, in.Statements.Digests)
		}
		if in.Active == nil || in.Active.Stopped == "" {
			continue
		}

		stopped[in.ID] = true
		if !pr.stopped[in.ID] {
			pr.log.Error("active probe stopped", "component", "active", "instance", in.ID, "err", in.Active.Stopped)
		}
	}

	pr.stopped = stopped
	return nil
}

package chaos

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const canaryHelp = "With --canary, a client writes and logs in through a Service and measures downtime and lost commits.\n" +
	"With --watch, the exit status is then 1 if an objective is missed or unknown, if a split brain was\n" +
	"found or not ruled out, or if the canary failed. -o junit implies --watch and prints the result as\n" +
	"JUnit XML.\n\n"

var objectiveFlags = []string{"max-downtime", "max-connect-downtime", "max-lost-commits"}

// canaryFlags are the flags of `chaos run` for spec.canary. Only those that are set override a template.
type canaryFlags struct {
	set                                              *pflag.FlagSet
	service, secret, database, tls, sentinelMaster   string
	port, maxWriteRate, maxFastWrites                int32
	recoveryTimeout, maxDowntime, maxConnectDowntime time.Duration
	maxLostCommits                                   int64
}

func (f *canaryFlags) register(fs *pflag.FlagSet) {
	f.set = fs
	fs.StringVar(&f.service, "canary", "", "Service through which a canary client writes during the experiment")
	fs.StringVar(&f.secret, "canary-secret", "", "Secret with the canary's username and password")
	fs.Int32Var(&f.port, "canary-port", 0, "port of the Service, if it has several")
	fs.StringVar(&f.database, "canary-database", "", "database in which the canary writes (default: mooring_canary)")
	fs.StringVar(&f.tls, "canary-tls", "",
		"disable, prefer (verify-ca if a CA is known, otherwise TLS if the server offers it), require (any certificate), or verify-ca (ca.crt from the Secret) (default: prefer)")
	fs.StringVar(&f.sentinelMaster, "canary-sentinel-master", "", "name of the Redis master, if the Service leads to Sentinels")
	fs.DurationVar(&f.recoveryTimeout, "canary-recovery-timeout", 0, "how long after the fault the canary waits for recovery (default: 5m)")
	fs.Int32Var(&f.maxWriteRate, "canary-max-write-rate", 0, "most writes per second until the failover ends (default: 1000)")
	fs.Int32Var(&f.maxFastWrites, "canary-max-fast-writes", 0, "most writes at that rate, which bounds storage (default: 200000)")
	fs.DurationVar(&f.maxConnectDowntime, "max-connect-downtime", 0,
		"objective: longest acceptable time in which new clients cannot connect (default: no limit)")
	fs.DurationVar(&f.maxDowntime, "max-downtime", 0, "objective: longest acceptable write downtime, such as 30s (default: no limit)")
	fs.Int64Var(&f.maxLostCommits, "max-lost-commits", 0, "objective: most acknowledged commits that may be lost (default: no limit)")
}

// given returns the name of a canary flag that is set, or "".
func (f *canaryFlags) given() (name string) {
	if f.set == nil {
		return ""
	}
	f.set.Visit(func(flag *pflag.Flag) {
		if strings.HasPrefix(flag.Name, "canary") || slices.Contains(objectiveFlags, flag.Name) {
			name = flag.Name
		}
	})
	return name
}

// apply merges the flags into the canary of x. The result must be complete, unless a template is still to be read.
func (f *canaryFlags) apply(x *v1alpha1.ChaosExperimentSpec, templatePending bool) error {
	given := f.given()
	if given == "" {
		return nil
	}
	if err := f.validate(); err != nil {
		return err
	}
	if x.Canary == nil {
		x.Canary = &v1alpha1.Canary{}
	}

	c := x.Canary
	if c.Objectives == nil && slices.ContainsFunc(objectiveFlags, f.set.Changed) {
		c.Objectives = &v1alpha1.Objectives{}
	}

	f.set.Visit(func(flag *pflag.Flag) {
		switch flag.Name {
		case "canary":
			c.Service = f.service
		case "canary-secret":
			c.SecretRef.Name = f.secret
		case "canary-port":
			c.Port = f.port
		case "canary-database":
			c.Database = f.database
		case "canary-tls":
			c.TLS = canaryTLSModes[f.tls]
		case "canary-sentinel-master":
			c.SentinelMaster = f.sentinelMaster
		case "canary-recovery-timeout":
			c.RecoveryTimeout = new(crdtypes.DurationOf(f.recoveryTimeout))
		case "canary-max-write-rate":
			c.MaxWriteRate = f.maxWriteRate
		case "canary-max-fast-writes":
			c.MaxFastWrites = f.maxFastWrites
		case "max-connect-downtime":
			c.Objectives.MaxConnectDowntime = new(crdtypes.DurationOf(f.maxConnectDowntime))
		case "max-downtime":
			c.Objectives.MaxDowntime = new(crdtypes.DurationOf(f.maxDowntime))
		case "max-lost-commits":
			c.Objectives.MaxLostCommits = new(f.maxLostCommits)
		}
	})
	switch {
	case templatePending:
	case c.Service == "":
		return fmt.Errorf("chaos run: --%s requires --canary SERVICE, the Service through which applications write", given)
	case c.SecretRef.Name == "":
		return errors.New("chaos run: the canary requires --canary-secret, a Secret with the keys username and password")
	}
	return nil
}

var canaryTLSModes = map[string]v1alpha1.ProbeTLSMode{
	"disable": v1alpha1.ProbeTLSDisable, "prefer": v1alpha1.ProbeTLSPrefer,
	"require": v1alpha1.ProbeTLSRequire, "verify-ca": v1alpha1.ProbeTLSVerifyCA,
}

func (f *canaryFlags) validate() error {
	switch {
	case f.set.Changed("canary-tls") && canaryTLSModes[f.tls] == "":
		return fmt.Errorf("invalid --canary-tls %q: use disable, prefer, require or verify-ca", f.tls)
	case f.set.Changed("canary-port") && (f.port < 1 || f.port > 65535):
		return fmt.Errorf("invalid --canary-port %d: use a port from 1 to 65535", f.port)
	case f.set.Changed("canary-recovery-timeout") && (f.recoveryTimeout < 10*time.Second || f.recoveryTimeout > time.Hour):
		return fmt.Errorf("invalid --canary-recovery-timeout %v: use a duration from 10s to 1h", f.recoveryTimeout)
	case f.set.Changed("canary-max-write-rate") && (f.maxWriteRate < 10 || f.maxWriteRate > 10_000):
		return fmt.Errorf("invalid --canary-max-write-rate %d: use a number from 10 to 10000", f.maxWriteRate)
	case f.set.Changed("canary-max-fast-writes") && (f.maxFastWrites < 1 || f.maxFastWrites > 500_000):
		return fmt.Errorf("invalid --canary-max-fast-writes %d: use a number from 1 to 500000", f.maxFastWrites)
	case f.maxConnectDowntime < 0:
		return fmt.Errorf("invalid --max-connect-downtime %v: it must not be negative", f.maxConnectDowntime)
	case f.maxDowntime < 0:
		return fmt.Errorf("invalid --max-downtime %v: it must not be negative", f.maxDowntime)
	case f.maxLostCommits < 0:
		return fmt.Errorf("invalid --max-lost-commits %d: it must not be negative", f.maxLostCommits)
	}
	return nil
}

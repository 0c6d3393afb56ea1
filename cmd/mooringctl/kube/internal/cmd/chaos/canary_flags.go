package chaos

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

const canaryHelp = "With --canary, a client commits ten writes a second through a Service and measures write downtime\n" +
	"and lost commits. With --watch, the exit status is then 1 if an objective is missed or unknown, if\n" +
	"two instances accepted writes, or if the canary failed. -o junit implies --watch and prints the\n" +
	"result as JUnit XML.\n\n"

// canaryFlags are the flags of `chaos run` for spec.canary. Only those that are set override a template.
type canaryFlags struct {
	set                                            *pflag.FlagSet
	service, secret, database, tls, sentinelMaster string
	port                                           int32
	recoveryTimeout, maxDowntime                   time.Duration
	maxLostCommits                                 int64
}

func (f *canaryFlags) register(fs *pflag.FlagSet) {
	f.set = fs
	fs.StringVar(&f.service, "canary", "", "Service through which a canary client writes during the experiment")
	fs.StringVar(&f.secret, "canary-secret", "", "Secret with the canary's username and password")
	fs.Int32Var(&f.port, "canary-port", 0, "port of the Service, if it has several")
	fs.StringVar(&f.database, "canary-database", "", "database in which the canary writes (default: mooring_canary)")
	fs.StringVar(&f.tls, "canary-tls", "", "disable, or verify-ca to use TLS with ca.crt from the Secret (default: disable)")
	fs.StringVar(&f.sentinelMaster, "canary-sentinel-master", "", "name of the Redis master, if the Service leads to Sentinels")
	fs.DurationVar(&f.recoveryTimeout, "canary-recovery-timeout", 0, "how long after the fault the canary waits for recovery (default: 5m)")
	fs.DurationVar(&f.maxDowntime, "max-downtime", 0, "objective: longest acceptable write downtime, such as 30s (default: no limit)")
	fs.Int64Var(&f.maxLostCommits, "max-lost-commits", 0, "objective: most acknowledged commits that may be lost (default: no limit)")
}

// given returns the name of a canary flag that is set, or "".
func (f *canaryFlags) given() (name string) {
	if f.set == nil {
		return ""
	}
	f.set.Visit(func(flag *pflag.Flag) {
		if strings.HasPrefix(flag.Name, "canary") || flag.Name == "max-downtime" || flag.Name == "max-lost-commits" {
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
	if f.set.Changed("max-downtime") || f.set.Changed("max-lost-commits") {
		if c.Objectives == nil {
			c.Objectives = &v1alpha1.Objectives{}
		}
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
			c.RecoveryTimeout = new(v1alpha1.DurationOf(f.recoveryTimeout))
		case "max-downtime":
			c.Objectives.MaxDowntime = new(v1alpha1.DurationOf(f.maxDowntime))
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

var canaryTLSModes = map[string]v1alpha1.ProbeTLSMode{"disable": v1alpha1.ProbeTLSDisable, "verify-ca": v1alpha1.ProbeTLSVerifyCA}

func (f *canaryFlags) validate() error {
	switch {
	case f.set.Changed("canary-tls") && canaryTLSModes[f.tls] == "":
		return fmt.Errorf("invalid --canary-tls %q: use disable or verify-ca", f.tls)
	case f.set.Changed("canary-port") && (f.port < 1 || f.port > 65535):
		return fmt.Errorf("invalid --canary-port %d: use a port from 1 to 65535", f.port)
	case f.set.Changed("canary-recovery-timeout") && (f.recoveryTimeout < 10*time.Second || f.recoveryTimeout > time.Hour):
		return fmt.Errorf("invalid --canary-recovery-timeout %v: use a duration from 10s to 1h", f.recoveryTimeout)
	case f.maxDowntime < 0:
		return fmt.Errorf("invalid --max-downtime %v: it must not be negative", f.maxDowntime)
	case f.maxLostCommits < 0:
		return fmt.Errorf("invalid --max-lost-commits %d: it must not be negative", f.maxLostCommits)
	}
	return nil
}

// Package login implements the login command, which sets up and checks the accounts that Mooring has on a database.
package login

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/deploy/probes"
)

// canary is the one feature that has an account of its own.
const canary probes.Feature = "canary"

var allFeatures = []probes.Feature{probes.Probe, probes.Heartbeat, probes.Plans, probes.Audit, canary}

// options holds the flags of login.
type options struct {
	features  []string
	databases []string
	trusted   []string
	caFile    string
	rotate    bool
	dryRun    bool
	check     bool
	remove    bool
	// formerEngine is that of a deleted policy.
	formerEngine string
}

// NewCommand returns the login command.
func NewCommand(c *plugin.Client) *cobra.Command {
	var o options
	cmd := &cobra.Command{
		Use:   "login POLICY [--features FEATURE,...]",
		Short: "Set up, check, rotate or remove Mooring's login to a database",
		Long: "login creates a Secret with a random password, lets the agents read it, and enables the features in the\n" +
			"policy. It prints the script that creates the account on standard output. Pipe that into the database's\n" +
			"client as an administrator. Mooring never gets the administrator's password. The script can be repeated,\n" +
			"and stops on a replica.\n\n" +
			"Run it again to see which features work, and the grants that the others lack. It then prints the script\n" +
			"only if one is needed. It never turns a feature off.\n\n" +
			"Features:\n" +
			"  probe      roles, replication lag, blockers and the server's statistics (always on)\n" +
			"  heartbeat  writes one row on the primary, to measure when commits are possible\n" +
			"  plans      execution plans and index advice; on MySQL and MariaDB, the account can then read rows\n" +
			"  audit      the checks of inspect --audit\n" +
			"  canary     a second account and Secret, for the client of failover drills\n\n" +
			"It requires permission to write Secrets and Roles in the namespace, and the ClusterRoles mooring-operator\n" +
			"and mooring-diagnose. --check requires only mooring-diagnose.",
		Example: "  " + c.Name + " login orders -n shop --features plans,audit | kubectl exec -i -n shop orders-0 -- psql -U postgres\n" +
			"  " + c.Name + " login orders -n shop --check\n" +
			"  " + c.Name + " login orders -n shop --rotate | psql -h orders-rw -U postgres\n" +
			"  " + c.Name + " login orders -n shop --features plans --dry-run > login.yaml\n" +
			"  " + c.Name + " login orders -n shop --remove | psql -h orders-rw -U postgres",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if o.check && plugin.OnlyFlags(cmd.Flags(), "check") != nil {
				return plugin.Invalidf("--check changes nothing, so it cannot be combined with the other flags of login")
			}
			if o.remove && plugin.OnlyFlags(cmd.Flags(), "remove", "engine") != nil {
				return plugin.Invalidf("--remove cannot be combined with the other flags of login, except --engine")
			}
			if o.formerEngine != "" && !o.remove {
				return plugin.Invalidf("--engine requires --remove")
			}
			return run(cmd.Context(), c, args[0], o)
		},
	}

	fs := cmd.Flags()
	fs.StringSliceVar(&o.features, "features", nil, "features to add: heartbeat, plans, audit or canary")
	fs.StringSliceVar(&o.databases, "databases", nil,
		"only plan statements in these databases, or * for all (default: as before, at first all)")
	fs.StringSliceVar(&o.trusted, "trust", nil,
		"PostgreSQL roles whose functions and types planning may run; they must be allowed to read all planned tables")
	fs.StringVar(&o.caFile, "ca-file", "", "require TLS, and verify the servers' certificates with the CA in this PEM file")
	fs.BoolVar(&o.rotate, "rotate", false,
		"change the passwords of the probe and the canary; the agents use the previous one until the script has run")
	fs.BoolVar(&o.dryRun, "dry-run", false, "print the manifests instead of applying them; afterward, run login again for the script")
	fs.BoolVar(&o.check, "check", false, "only show which features work; the exit status is 1 unless all enabled ones do")
	fs.BoolVar(&o.remove, "remove", false,
		"delete the login's Secrets, Roles and policy fields, and print the script that drops its accounts")
	fs.StringVar(&o.formerEngine, "engine", "", "with --remove, the engine of a policy that no longer exists")
	return cmd
}

func run(ctx context.Context, c *plugin.Client, policy string, o options) error {
	switch {
	case c.AllNamespaces:
		return plugin.Invalidf("login does not support --all-namespaces: select one with -n")
	case c.Document != nil && !o.check && !o.dryRun:
		return plugin.Invalidf("login prints a script, so -o %s requires --check or --dry-run", c.Format)
	}

	features, err := parseFeatures(o.features)
	if err != nil {
		return err
	}
	session, err := c.Open()
	if err != nil {
		return err
	}

	s := &setup{Client: c, session: session, options: o, named: features}
	if o.remove {
		return s.removeLogin(ctx, policy)
	}
	if err := s.readPolicy(ctx, policy); err != nil {
		return err
	}
	if o.check {
		return s.onlyCheck(ctx)
	}
	return s.run(ctx)
}

func parseFeatures(names []string) (features []probes.Feature, _ error) {
	for _, name := range trimmed(names) {
		feature := probes.Feature(strings.ToLower(name))
		if feature == "inspect" { // the policy's field
			feature = probes.Audit
		}
		if !slices.Contains(allFeatures, feature) {
			return nil, plugin.Invalidf("unknown feature %q: use %s", name, list(allFeatures))
		}
		features = append(features, feature)
	}
	return features, nil
}

// trimmed removes the spaces around the items of a list, and the empty ones.
func trimmed(items []string) (kept []string) {
	for _, item := range items {
		if item := strings.TrimSpace(item); item != "" {
			kept = append(kept, item)
		}
	}
	return kept
}

// list prints a few names.
func list[T ~string](names []T) string {
	const shown = 8
	return units.AbbreviateWithComma(names, shown)
}

// Package install implements the install and uninstall commands.
package install

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/cmd/mooringctl/install"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
)

const installHelp = `Install or upgrade Mooring from the manifests embedded in this program. The command checks the cluster and your
permissions before it changes anything. It then waits until all pods are ready, and prints what each node cannot do.

You can run the command again at any time. An omitted option keeps its installed value; --OPTION=false or --OPTION=""
turns it off. The command adopts an installation made with Kustomize, and keeps your changes to the objects, such as
extra arguments, resources and tolerations. It replaces the CRDs, admission policies, alert rules and dashboards.

The certificates are stored only in Secrets and are valid for one year. A run in their last 30 days renews them
without interrupting the agents.

The manifests are adapted to the cluster's version, from Kubernetes 1.16. Run the command again after a cluster upgrade.

For GitOps, --dry-run -o yaml prints the manifests without contacting a cluster; add the --before-VERSION flags that
apply to yours. The output has no certificates: add --cert-manager, or create and renew the certificates with
--certificates-only.`

type options struct {
	request                              install.Request
	wait, dryRun, diff, certificatesOnly bool
	timeout                              time.Duration
}

// NewCommand returns the install command.
func NewCommand(c *plugin.Client, version string) *cobra.Command {
	f := options{request: install.Request{Version: version}}
	cmd := &cobra.Command{
		Use:   "install",
		Short: "Install or upgrade Mooring in the cluster",
		Long:  installHelp,
		Example: "  " + c.Name + " install --registry registry.example.com/mooring\n" +
			"  " + c.Name + " install --monitoring --dashboards\n" +
			"  " + c.Name + " install --diff\n" +
			"  " + c.Name + " install --registry registry.example.com/mooring --cert-manager --dry-run -o yaml",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			f.request.Namespace = c.SystemNamespace
			f.request.Options = specifiedOptions(cmd.Flags())
			return installFailure(run(cmd.Context(), c, f))
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&f.request.Registry, "registry", "",
		"`REGISTRY` that contains the images mooring-agent and mooring-controller (required the first time)")
	flags.StringVar(&f.request.Tag, "tag", "", "`TAG` of the images (default: the version of this program)")
	flags.StringVar(&f.request.AgentDigest, "agent-digest", "", "pin the agent image to this `DIGEST`, as sha256:HEX")
	flags.StringVar(&f.request.ControllerDigest, "controller-digest", "", "pin the controller image to this `DIGEST`")
	flags.BoolVar(&f.diff, "diff", false, "print what the command would change in the cluster, and change nothing")
	flags.BoolVar(&f.wait, "wait", true, "wait until the controller and all agents are ready")
	flags.DurationVar(&f.timeout, "timeout", 10*time.Minute, "how long to wait for the pods")
	flags.BoolVar(&f.dryRun, "dry-run", false, "print the objects of a new installation without contacting a cluster")
	flags.BoolVar(&f.certificatesOnly, "certificates-only", false, "only create the namespace and create or renew the certificates")
	for _, option := range install.Options() {
		if option.Boolean {
			flags.Bool(option.Name, false, option.Usage)
		} else {
			flags.String(option.Name, "", option.Usage)
		}
	}
	return cmd
}

func specifiedOptions(flags *pflag.FlagSet) map[string]string {
	options := map[string]string{}
	for _, option := range install.Options() {
		if flag := flags.Lookup(option.Name); flag.Changed {
			options[option.Name] = flag.Value.String()
			if option.Boolean && options[option.Name] != install.Enabled {
				options[option.Name] = ""
			}
		}
	}
	return options
}

func run(ctx context.Context, c *plugin.Client, f options) error {
	if err := checkTimeout(f.timeout); err != nil {
		return err
	}

	switch r := f.request; {
	case f.diff && (f.dryRun || f.certificatesOnly || c.Document != nil):
		return plugin.Invalidf("--diff cannot be combined with --dry-run, --certificates-only or -o")
	case f.certificatesOnly && (f.dryRun || r.Registry+r.Tag+r.AgentDigest+r.ControllerDigest != "" || len(r.Options) > 0):
		return plugin.Invalidf("--certificates-only cannot be combined with --dry-run, image flags or optional components")
	case f.dryRun:
		return printManifests(c, r)
	case c.Document != nil:
		return plugin.Invalidf("-o %s requires --dry-run", c.Format)
	}

	s, cluster, err := openInstaller(ctx, c)
	if err != nil {
		return err
	}

	f.request.Namespace = c.SystemNamespace
	if f.diff {
		return cluster.Diff(ctx, f.request)
	}
	if f.certificatesOnly {
		return cluster.InstallCertificates(ctx, f.request)
	}

	tag, err := cluster.Install(ctx, f.request)
	if err != nil {
		return err
	}
	if !f.wait {
		fmt.Fprintf(c.Out, "Mooring %s is applied in namespace %s. Check the pods with `%s status`.\n", tag, c.SystemNamespace, c.Name)
		return nil
	}
	if err := cluster.WaitReady(ctx, c.SystemNamespace, f.timeout); err != nil {
		return err
	}

	if err := printNodeCapabilities(ctx, c, s); err != nil {
		return err
	}

	fmt.Fprintf(c.Out, "Mooring %s is ready in namespace %s.\n", tag, c.SystemNamespace)
	return nil
}

func checkTimeout(timeout time.Duration) error {
	if timeout <= 0 {
		return plugin.Invalidf("--timeout must be positive, such as 10m")
	}
	return nil
}

func checkNamespace(c *plugin.Client) error {
	if c.Namespace != "" && c.Namespace != c.SystemNamespace {
		return plugin.Invalidf("-n selects the namespace of databases; select Mooring's namespace with --system-namespace %s", c.Namespace)
	}
	return nil
}

func openInstaller(ctx context.Context, c *plugin.Client) (*plugin.Session, *install.Cluster, error) {
	s, err := c.Open()
	if err == nil {
		c.FindSystemNamespace(ctx, s)
	}
	if err := cmp.Or(checkNamespace(c), err); err != nil {
		return nil, nil, err
	}
	config := *s.Config
	config.Timeout = c.RequestTimeout
	cluster, err := install.NewCluster(&config, sanitizingWriter{c.Out})
	return s, cluster, err
}

// sanitizingWriter removes control characters, because progress lines quote events and logs from the cluster.
type sanitizingWriter struct{ out io.Writer }

func (w sanitizingWriter) Write(line []byte) (int, error) {
	_, err := fmt.Fprintln(w.out, screen.Clean(strings.TrimSuffix(string(line), "\n")))
	return len(line), err
}

func printManifests(c *plugin.Client, r install.Request) error {
	rendered, err := install.Render(r)
	if err := cmp.Or(checkNamespace(c), err); err != nil {
		return err
	}
	if r.Options["cert-manager"] == "" && r.Options["agent-only"] == "" {
		fmt.Fprintf(c.ErrOut, "These manifests contain no certificates. If you apply them with another tool, add "+
			"--cert-manager or run `%s install --certificates-only`.\n", c.Name)
	}
	if c.Format == "yaml" {
		// Separate documents, unlike a List, work with every GitOps tool.
		for _, o := range rendered {
			data, err := yaml.Marshal(o.Object)
			if err == nil {
				_, err = fmt.Fprintf(c.Document, "---\n%s", data)
			}
			if err != nil {
				return fmt.Errorf("print %s/%s: %w", o.GetKind(), o.GetName(), err)
			}
		}
		return nil
	}

	var objects []client.Object
	for _, o := range rendered {
		objects = append(objects, o)
	}

	return c.Print(plugin.ListOf(objects), func() error {
		for _, o := range rendered {
			fmt.Fprintf(c.Out, "%s/%s (dry run)\n", o.GetKind(), o.GetName())
		}
		return nil
	})
}

// installFailure assigns the exit status.
func installFailure(err error) error {
	var failure *plugin.Failure
	switch {
	case err == nil, errors.As(err, &failure):
		return err
	case errors.As(err, &install.UsageError{}):
		return plugin.Invalidf("%w", err)
	case errors.As(err, &install.TimeoutError{}):
		return plugin.Timeoutf("%w", err)
	}
	return plugin.Failf("%w", err)
}

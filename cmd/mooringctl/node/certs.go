package node

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/cmd/mooringctl/install/certs"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
)

// day is the unit of --days and --ca-days.
const day = 24 * time.Hour

// certsFlags holds the flags of `mooringctl certs`.
type certsFlags struct {
	dir, namespace, format string
	days, caDays           int
	renew, newCA, drop     bool
	options                certs.Options
}

func certsCommand(out io.Writer) *cobra.Command {
	var f certsFlags
	cmd := &cobra.Command{
		Use:   "certs --out DIR",
		Short: "Create TLS certificates for the agents and the controller",
		Long: "certs creates a certificate authority (CA), an agent certificate and a controller certificate in\n" +
			"DIR. Keep DIR/ca/ca.key outside the cluster. With -o yaml or -o json, certs prints the two Secrets.\n" +
			"This also works for an existing DIR.\n\n" +
			"To rotate the CA, run three steps. After each step, apply the Secrets and wait one minute.\n" +
			"  1. --new-ca       adds a new CA that the agents and the controller trust\n" +
			"  2. --renew        issues both certificates from the new CA\n" +
			"  3. --drop-old-ca  removes the old CA",
		Example: "  mooringctl certs --out certs\n" +
			"  mooringctl certs --out certs -o yaml | kubectl apply -f -\n" +
			"  mooringctl certs --out certs --renew -o yaml | kubectl apply -f -",
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error { return f.run(out) },
	}
	fs := cmd.Flags()
	fs.StringVar(&f.dir, "out", "", "directory for the certificates (required)")
	fs.IntVar(&f.days, "days", 365, "validity of the two certificates, in days")
	fs.IntVar(&f.caDays, "ca-days", 3650, "validity of a new CA, in days")
	fs.BoolVar(&f.renew, "renew", false, "issue both certificates again from the CA in --out")
	fs.BoolVar(&f.newCA, "new-ca", false, "create a new CA that is trusted alongside the old one")
	fs.BoolVar(&f.drop, "drop-old-ca", false, "trust only the newest CA")
	fs.StringVar(&f.options.AgentName, "agent-name", "mooring-agent", "DNS name in the agents' certificate")
	fs.StringVar(&f.options.ControllerName, "controller-name", "mooring-controller", "DNS name in the controller's certificate")
	fs.StringVarP(&f.format, "output", "o", "table", "output format: table for a summary, yaml or json for the Secrets")
	fs.StringVarP(&f.namespace, "namespace", "n", "mooring-system", "namespace of the Secrets")
	return cmd
}

func (f *certsFlags) run(out io.Writer) error {
	asked := 0
	for _, b := range []bool{f.renew, f.newCA, f.drop} {
		if b {
			asked++
		}
	}

	switch {
	case f.dir == "":
		return errors.New("certs: --out is required, such as --out certs")
	case f.days < 1 || f.caDays < 1:
		return errors.New("certs: --days and --ca-days must be at least 1")
	case f.format != "table" && f.format != "yaml" && f.format != "json":
		return fmt.Errorf("invalid --output %q: use table, yaml or json", f.format)
	case asked > 1:
		return errors.New("certs: --renew, --new-ca and --drop-old-ca cannot be combined; run them one at a time")
	}

	o := f.options
	o.Life = time.Duration(f.days) * day
	o.CALife = time.Duration(f.caDays) * day
	o.Now = time.Now()
	if err := f.make(o); err != nil {
		return &localError{fmt.Errorf("certs: %w", err)}
	}
	if f.format != "table" {
		return f.printSecrets(out)
	}

	fmt.Fprintf(out, "certificates are in %s, valid for %d days; keep %s outside the cluster\n", f.dir, f.days,
		filepath.Join(f.dir, "ca", "ca.key"))
	return nil
}

func (f *certsFlags) make(o certs.Options) error {
	switch {
	case f.renew:
		return certs.Renew(f.dir, o)
	case f.newCA:
		return certs.NewCA(f.dir, o)
	case f.drop:
		return certs.DropOldCA(f.dir)
	}

	err := certs.Create(f.dir, o)
	if errors.Is(err, certs.ErrExists) {
		if f.format != "table" {
			return nil // print the existing certificates
		}
		return fmt.Errorf("%w; use --renew to replace them", err)
	}
	return err
}

func (f *certsFlags) printSecrets(out io.Writer) error {
	secrets, err := certs.Secrets(f.dir, f.namespace)
	if err != nil {
		return &localError{fmt.Errorf("certs: %w", err)}
	}
	if f.format == "json" {
		return screen.JSON(out, map[string]any{"apiVersion": "v1", "kind": "List", "items": secrets})
	}

	for _, s := range secrets {
		b, err := yaml.Marshal(s)
		if err != nil {
			return fmt.Errorf("encode secret %q: %w", s.Name, err)
		}
		if _, err := fmt.Fprintf(out, "---\n%s", b); err != nil {
			return fmt.Errorf("print secret %q: %w", s.Name, err)
		}
	}
	return nil
}

// localError is a failure that is neither a usage error nor an error from the agent. Its exit status is
// 1.
type localError struct{ err error }

func (e *localError) Error() string { return e.err.Error() }
func (e *localError) Unwrap() error { return e.err }

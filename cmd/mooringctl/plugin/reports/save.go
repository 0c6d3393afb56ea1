// Package reports prints and saves the results of experiments and workflows, including JUnit XML.
package reports

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/controller/report"
)

// AddFlags adds the -o and --out flags of a report command.
func AddFlags(cmd *cobra.Command, format, file *string) {
	cmd.Flags().StringVarP(format, "output", "o", "text", "output format: text, html, json or junit")
	cmd.Flags().StringVar(file, "out", "", "file to write to (default: standard output)")
}

// Key returns the ConfigMap key of a report format, or "" for the formats that the CLI renders
// itself.
func Key(format, file string) (string, error) {
	key, ok := map[string]string{"text": "", FormatJUnit: "", "html": report.HTMLKey, "json": report.JSONKey}[format]
	if !ok {
		return "", fmt.Errorf("invalid --output %q: use text, html, json or junit", format)
	}
	if format == "text" && file != "" {
		return "", errors.New("--out requires -o html, -o json or -o junit")
	}
	return key, nil
}

// Load reads the ConfigMap of a report. If that was deleted, the error ends with elsewhere.
func Load(ctx context.Context, c *plugin.Client, s *plugin.Session, of, configMap, elsewhere string) (map[string][]byte, error) {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()

	var stored corev1.ConfigMap
	err := s.Get(ctx, client.ObjectKey{Namespace: s.Namespace, Name: configMap}, &stored)
	if apierrors.IsNotFound(err) {
		return nil, plugin.Failf("the report of %s, ConfigMap %q, was deleted%s", of, configMap, elsewhere)
	}
	if err != nil {
		return nil, c.ReadError("get configmaps", s.Namespace, err)
	}
	return stored.BinaryData, nil
}

// Save writes the report stored under key to file, or to standard output if file is empty.
func Save(c *plugin.Client, of string, data map[string][]byte, key, file string) error {
	text, err := report.Unpack(data, key)
	if err != nil {
		return plugin.Failf("read the report of %s: %w", of, err)
	}
	if file == "" {
		if _, err := c.Out.Write(text); err != nil {
			return fmt.Errorf("print: %w", err)
		}
		return nil
	}

	if err := os.WriteFile(file, text, 0o644); err != nil {
		return plugin.Failf("write report: %w", err)
	}

	fmt.Fprintf(c.Out, "saved the report of %s to %s\n", of, file)
	return nil
}

package plugin

import (
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/mooring-dev/mooring/cmd/mooringctl/manifest"
)

// ReadDocuments reads a file, or standard input for "-".
func ReadDocuments(path string) ([]*manifest.Document, error) {
	documents, err := manifest.Read(path, os.Stdin)
	if err != nil {
		return nil, Invalidf("%w", err)
	}
	return documents, nil
}

// ReadOne returns the only resource of a file, which must have one of the given kinds.
func ReadOne(path string, kinds ...string) (*manifest.Document, error) {
	documents, err := ReadDocuments(path)
	if err != nil {
		return nil, err
	}

	d := documents[0]
	expected := strings.Join(kinds, " or ")
	if len(documents) > 1 {
		return nil, Invalidf("%s: %s is the second of %d resources, but this command takes one %s: "+
			"put each resource in its own file", documents[1].Position(""), documents[1], len(documents), expected)
	}

	for _, kind := range kinds {
		if strings.EqualFold(kind, d.Kind) {
			return d, nil
		}
	}
	return nil, Invalidf("%s: kind: %q must be %s%s", d.Position("kind"), d.Kind, expected, ImportHint(d))
}

// ReadFile validates and returns the only resource of a file. T is the Go type of kind.
func ReadFile[T runtime.Object](path, kind string) (typed T, err error) {
	d, err := ReadOne(path, kind)
	if err != nil {
		return typed, err
	}
	object, err := d.Decode()
	if err != nil {
		return typed, Invalidf("%w", err)
	}
	return object.(T), nil
}

// ImportHint suggests `chaos import` for a Chaos Mesh or ChaosBlade resource. Otherwise it returns "".
func ImportHint(d *manifest.Document) string {
	if group, _, _ := strings.Cut(d.APIVersion, "/"); group == "chaos-mesh.org" || group == "chaosblade.io" {
		return "; convert it with `kubectl mooring chaos import`"
	}
	return ""
}

// OnlyFlags rejects flags that cannot be combined with a file. Global flags and those in allowed are
// accepted.
func OnlyFlags(fs *pflag.FlagSet, allowed ...string) error {
	var extra []string
	fs.Visit(func(f *pflag.Flag) {
		if f.Annotations[connectionAnnotation] != nil {
			return
		}
		for _, a := range append(allowed, "kubeconfig", "context", "namespace", "system-namespace", "request-timeout", "output") {
			if f.Name == a {
				return
			}
		}
		extra = append(extra, "--"+f.Name)
	})
	if len(extra) > 0 {
		return fmt.Errorf("a file cannot be combined with %s", strings.Join(extra, ", "))
	}
	return nil
}

// FileArg accepts one optional argument as an alternative to -f, and stores it in file.
func FileArg(file *string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		switch {
		case len(args) > 1:
			return fmt.Errorf("%s: unexpected argument %q", cmd.Name(), args[1])
		case len(args) == 1 && *file != "":
			return fmt.Errorf("%s: two files specified, %q and %q: specify only one", cmd.Name(), args[0], *file)
		case len(args) == 1:
			*file = args[0]
		}
		return nil
	}
}

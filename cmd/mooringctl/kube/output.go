package kube

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
)

// outputHelp documents -o for all commands.
const outputHelp = `With -o json or -o yaml, a command prints exactly one document on standard output when it finishes:
the resource as stored in the API server, a List of resources, or the command's result. -o name prints
TYPE/NAME, which get, describe and wait accept. Progress messages then go to standard error.
For pipelines, chaos run, chaos report and wait experiment also support -o junit.`

// choose validates -o. With a machine-readable format, it redirects all other output to standard error.
func (c *command) choose(cmd *cobra.Command, args []string) error {
	switch c.format {
	case "", "wide":
	case "json", "yaml", "name":
		c.document, c.out = c.out, c.errOut
	case formatJUnit:
		c.document, c.out = c.out, c.errOut
		return checkJUnit(cmd, args)
	default:
		return fmt.Errorf("invalid --output %q: use json, yaml, name or wide", c.format)
	}
	return nil
}

// show prints v in the machine-readable format that -o selects. Without such a format, it calls text.
func (c *command) show(v any, text func() error) error {
	if c.document == nil {
		return text()
	}
	switch c.format {
	case formatJUnit:
		return showJUnit(c.document, v)
	case "name":
		names := namesOf(v)
		if names == nil {
			return wrong("this command does not support -o name because it prints no resources")
		}
		for _, name := range names {
			if _, err := fmt.Fprintln(c.document, name); err != nil {
				return fmt.Errorf("print: %w", err)
			}
		}
		return nil
	case "yaml":
		text, err := yaml.Marshal(v)
		if err != nil {
			return fmt.Errorf("encode YAML: %w", err)
		}
		if _, err := c.document.Write(text); err != nil {
			return fmt.Errorf("print: %w", err)
		}
		return nil
	}
	return screen.JSON(c.document, v)
}

// hand prints o if -o selects a machine-readable format. Otherwise it prints nothing.
func (c *command) hand(s *session, o client.Object) error {
	if err := tidy(s, o); err != nil {
		return err
	}
	return c.show(o, func() error { return nil })
}

// tidy prepares an object for output. It sets the kind, which typed clients omit, and removes
// managedFields.
func tidy(s *session, o client.Object) error {
	kind, err := s.GroupVersionKindFor(o)
	if err != nil {
		return fmt.Errorf("find kind: %w", err)
	}
	o.GetObjectKind().SetGroupVersionKind(kind)
	o.SetManagedFields(nil)
	return nil
}

// listOf wraps objects in a List, as kubectl does.
func listOf(all []client.Object) *metav1.List {
	l := &metav1.List{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "List"}, Items: []runtime.RawExtension{}}
	for _, o := range all {
		l.Items = append(l.Items, runtime.RawExtension{Object: o})
	}
	return l
}

// namesOf returns TYPE/NAME for each resource in v. It returns nil if v is neither a resource nor a
// list.
func namesOf(v any) []string {
	switch v := v.(type) {
	case client.Object:
		kind := v.GetObjectKind().GroupVersionKind().GroupKind()
		return []string{strings.ToLower(kind.String()) + "/" + v.GetName()}
	case *metav1.List:
		names := []string{}
		for _, item := range v.Items {
			names = append(names, namesOf(item.Object)...)
		}
		return names
	case *instance:
		return []string{"pod/" + v.Pod}
	case instanceList:
		names := []string{}
		for _, in := range v.Items {
			names = append(names, namesOf(in)...)
		}
		return names
	}
	return nil
}

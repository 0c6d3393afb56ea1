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

// outputHelp says what -o does, of all commands at once.
const outputHelp = `With -o json or -o yaml, a command prints exactly one document on standard output when it finishes:
the resource as stored in the API server, a List of resources, or the command's result. -o name prints
TYPE/NAME, which get, describe and wait accept. Progress messages then go to standard error.
For pipelines, chaos run, chaos report and wait experiment also support -o junit.`

// choose checks -o, and keeps what is for people away from what is for programs.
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

// show prints what a command has found: v for programs, or else text.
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

// hand gives programs the object that a command was about. People have read of it.
func (c *command) hand(s *session, o client.Object) error {
	if err := tidy(s, o); err != nil {
		return err
	}
	return c.show(o, func() error { return nil })
}

// tidy gives an object its kind, which clients leave out, and takes from it who wrote which field.
func tidy(s *session, o client.Object) error {
	kind, err := s.GroupVersionKindFor(o)
	if err != nil {
		return fmt.Errorf("find kind: %w", err)
	}
	o.GetObjectKind().SetGroupVersionKind(kind)
	o.SetManagedFields(nil)
	return nil
}

// listOf is several objects in one document, as kubectl prints them.
func listOf(all []client.Object) *metav1.List {
	l := &metav1.List{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "List"}, Items: []runtime.RawExtension{}}
	for _, o := range all {
		l.Items = append(l.Items, runtime.RawExtension{Object: o})
	}
	return l
}

// namesOf are the names of objects as kubectl writes them; nil where v is none.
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

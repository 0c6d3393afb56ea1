// Package specflags converts the --fault, --set, --guard and --soak flags to API types.
package specflags

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// FaultKinds returns the fault kinds that both the API and the fault catalog support.
func FaultKinds() []chaos.Kind {
	return slices.DeleteFunc(chaos.Kinds(), func(k chaos.Kind) bool {
		_, ok := faultspec.New(k.Name)
		return !ok
	})
}

// ParseFault makes a fault from its name and NAME=VALUE parameters.
func ParseFault(name string, set []string) (v1alpha1.Fault, error) {
	f, ok := faultspec.New(name)
	k, err := chaos.Find(name)
	if !ok || err != nil {
		if why := chaos.WhyNot(name); why != "" {
			return f, fmt.Errorf("fault %q is not supported: %s", name, why)
		}
		var known []string
		for _, k := range FaultKinds() {
			known = append(known, k.Name)
		}
		return f, fmt.Errorf("unknown fault %q: use one of %s", name, strings.Join(known, ", "))
	}

	err = SetParams(&f, k, set, func(p chaos.Param) bool { return p.Required })
	return f, err
}

// SetParams applies the NAME=VALUE parameters in set to a fault of kind k. It fails if set lacks a
// parameter for which needed returns true.
func SetParams(f *v1alpha1.Fault, k chaos.Kind, set []string, needed func(chaos.Param) bool) error {
	given := map[string]bool{}
	for _, s := range set {
		key, value, ok := strings.Cut(s, "=")
		if !ok || key == "" || value == "" {
			return fmt.Errorf("invalid --set %q: use NAME=VALUE", s)
		}
		if given[key] {
			return fmt.Errorf("--set specifies %q twice", key)
		}

		given[key] = true
		if err := faultspec.Set(f, key, value); errors.Is(err, faultspec.ErrUnknownParam) {
			return fmt.Errorf("--set %q: %s has no such parameter", s, k.Name)
		} else if err != nil {
			return fmt.Errorf("--set %q: %w", s, err)
		}
	}

	for _, p := range k.Params {
		if needed(p) && !given[p.Name] {
			return fmt.Errorf("%s requires %s: %s", k.Name, ExampleOf(p), p.Help)
		}
	}
	return nil
}

// ExampleOf returns an example --set flag for p, quoted for the shell.
func ExampleOf(p chaos.Param) string { return screen.SetFlag(p.Name, p.Example) }

// FaultsHelp lists the names of the faults for --help.
func FaultsHelp() string {
	const width = 100
	text := "Faults (for the parameters of one, use --fault FAULT --help):\n"
	line := " "
	for _, k := range FaultKinds() {
		if len(line)+len(k.Name) >= width {
			text = text + line + "\n"
			line = " "
		}
		line += " " + k.Name
	}
	return text + line
}

// FaultHelp describes a fault and its parameters. It returns "" for an unknown fault.
func FaultHelp(name string) string {
	f, ok := faultspec.New(name)
	k, err := chaos.Find(name)
	if !ok || err != nil {
		return ""
	}

	var b strings.Builder
	fmt.Fprintf(&b, "%s: %s\n", k.Name, k.Help)
	for _, p := range k.Params {
		note := "required"
		if !p.Required {
			note = "default " + cmp.Or(p.Default, "none")
		}
		fmt.Fprintf(&b, "  %s  %s (%s)\n", ExampleOf(p), p.Help, note)
	}

	if faultspec.Traffic(&f) != nil {
		b.WriteString("  " + strings.Join(PeersHelp(), "\n  ") + "\n")
	}
	return b.String()
}

// PeersHelp documents the parameters that select peers. They exist only in the API, not in the fault
// catalog.
func PeersHelp() []string {
	return []string{
		"--set replication=true  only traffic between the target and the other instances of its database cluster",
		"--set peer-pods=app=web  only traffic to and from pods with these labels",
		"--set peer-service=web  only traffic to and from this Service and its pods",
		"--set peer-namespace=shop  namespace of the peer pods or Service (default: the target's namespace)",
		"--set peer-role=replica  only traffic to and from instances with this role in the target's database cluster",
		"--set other-sites=all  with --zone or --site, only traffic with other sites: all or instances",
	}
}

// KindOf returns the catalog entry of a fault in a resource.
func KindOf(f v1alpha1.Fault) (chaos.Kind, error) {
	name, _ := faultspec.Of(&f)
	if k, err := chaos.Find(name); err == nil {
		return k, nil
	}
	return chaos.Kind{}, errors.New("this CLI does not support the template's fault: upgrade the CLI")
}

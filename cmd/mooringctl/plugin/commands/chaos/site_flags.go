package chaos

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// siteFlags select the site of a drill. A flag that was not given is nil, so that an empty value is an error.
type siteFlags struct{ zone, selector *string }

func (s *siteFlags) register(fs *pflag.FlagSet) {
	fs.Func("zone", "target all instances in this `zone` (node label "+v1alpha1.ZoneLabel+")",
		func(v string) error { s.zone = &v; return nil })
	fs.Func("site", "target all instances on the nodes with this `LABEL=VALUE`",
		func(v string) error { s.selector = &v; return nil })
}

// site returns the selected site, or nil.
func (s siteFlags) site() (*v1alpha1.Site, error) {
	valid := func(value string) bool { return value != "" && len(validation.IsValidLabelValue(value)) == 0 }
	switch {
	case s.zone != nil && s.selector != nil:
		return nil, errors.New("--zone cannot be combined with --site: specify only one")
	case s.zone != nil:
		if !valid(*s.zone) {
			return nil, fmt.Errorf("invalid --zone %q: use a value of the node label %s", *s.zone, v1alpha1.ZoneLabel)
		}
		return &v1alpha1.Site{Label: v1alpha1.ZoneLabel, Value: *s.zone}, nil
	case s.selector != nil:
		label, value, _ := strings.Cut(*s.selector, "=")
		if len(validation.IsQualifiedName(label)) > 0 || !valid(value) {
			return nil, fmt.Errorf("invalid --site %q: use a node label as LABEL=VALUE, such as example.com/rack=r1", *s.selector)
		}
		return &v1alpha1.Site{Label: label, Value: value}, nil
	}
	return nil, nil
}

// applySite makes t select all instances in the site of the flags, instead of a template's role and count.
func (f runOptions) applySite(t *v1alpha1.ChaosTarget) error {
	site, err := f.site.site()
	if site == nil {
		return err
	}
	if f.role != "" || len(f.pods) > 0 || f.count != "" && f.count != "100%" {
		return errors.New("--zone and --site target all instances in the site: remove --role, --pods and --count")
	}
	t.Site = site
	t.Role = ""
	t.Count = new(intstr.FromString("100%"))
	return nil
}

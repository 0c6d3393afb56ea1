package get

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// autoscaleOf returns the wanted size of a pod, or nil.
func autoscaleOf(p *v1alpha1.DatabasePolicy, pod string) *v1alpha1.AutoscaleStatus {
	if i := slices.IndexFunc(p.Status.Autoscale, func(s v1alpha1.AutoscaleStatus) bool { return s.Pod == pod }); i >= 0 {
		return &p.Status.Autoscale[i]
	}
	return nil
}

// printAutoscale prints a table of the wanted sizes, if any instance has one.
func printAutoscale(c *plugin.Client, all []*instance) error {
	all = slices.DeleteFunc(slices.Clone(all), func(in *instance) bool { return in.Autoscale == nil })
	if len(all) == 0 {
		return nil
	}

	fmt.Fprintln(c.Out)
	t := screen.Table(c.Out, "NAMESPACE", "POD", "RESOURCE", "CURRENT", "WANTED", "REASON", "EVIDENCE", "OBSTACLE")
	var warnings []string
	for _, in := range all {
		row := func(name string, s *v1alpha1.ScalingStatus, format func(*resource.Quantity) string, note string) {
			if s != nil {
				obstacle := strings.TrimSuffix(s.Obstacle+": "+s.Message, ": ")
				screen.Row(t, in.Namespace, in.Pod, name, format(s.Current), format(s.Wanted), s.Reason, s.Evidence+note, obstacle)
				if s.Warning != "" {
					warnings = append(warnings, fmt.Sprintf("Warning: %s/%s: %s", in.Namespace, in.Pod, s.Warning))
				}
			}
		}
		forecast := ""
		if at := in.Autoscale.VolumeFullAt; at != nil {
			forecast = "; full at " + at.UTC().Format(time.RFC3339)
		}

		row("cpu", in.Autoscale.CPU, screen.Quantity, "")
		row("memory", in.Autoscale.Memory, screen.MemoryQuantity, "")
		row("volume", in.Autoscale.Volume, screen.MemoryQuantity, forecast)
		row("log-volume", in.Autoscale.LogVolume, screen.MemoryQuantity, "")
	}

	for _, w := range warnings {
		screen.Row(t, w)
	}
	if err := t.Flush(); err != nil {
		return fmt.Errorf("print: %w", err)
	}
	return nil
}

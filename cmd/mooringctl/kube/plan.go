package kube

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

func (c *command) planCommand() *cobra.Command {
	var file string
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "plan FILE",
		Short: "Check an experiment or a resize against the cluster without running it",
		Long: "plan asks the controller and the agents to check a ChaosExperiment or an InstanceResize as if it\n" +
			"started now, and shows the result for each instance. It creates a temporary dry-run resource and\n" +
			"deletes it afterwards. No fault is injected and nothing is resized. The exit status is 0 only if the\n" +
			"request would be accepted.",
		Example: "  " + c.name + " plan experiment.yaml\n  " + c.name + " plan resize.yaml -o json",
		Args:    fileOf(&file),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if file == "" {
				return errors.New("plan: specify a FILE with a ChaosExperiment or an InstanceResize, or - for standard input")
			}
			return c.plan(cmd.Context(), file, timeout)
		},
	}
	cmd.Flags().StringVarP(&file, "file", "f", "", "alternative to the FILE argument")
	cmd.Flags().DurationVar(&timeout, "timeout", 2*time.Minute, "how long to wait for the result")
	return cmd
}

func (c *command) plan(ctx context.Context, file string, timeout time.Duration) error {
	o, n, err := rehearsal(file)
	if err != nil {
		return err
	}
	s, err := c.open()
	if err != nil {
		return err
	}
	if err := c.place(s, o); err != nil {
		return err
	}
	if err := c.create(ctx, s, n.names[0], o); err != nil {
		return err
	}
	defer c.discard(ctx, s, n, o)
	patient, stop := context.WithTimeout(ctx, timeout)
	defer stop()
	planned, err := c.await(patient, s, n, o, goal{})
	return errors.Join(c.show(planned, func() error {
		r := &reporter{out: c.out, told: map[string]string{}}
		r.expectError(err)
		c.say(r, planned)
		return nil
	}), err)
}

// rehearsal reads an experiment or a resize and converts it to a dry run. The dry run gets a generated
// name, and the fields that would delay it are cleared.
func rehearsal(file string) (client.Object, noun, error) {
	d, err := readOne(file, "ChaosExperiment", "InstanceResize")
	if err != nil {
		return nil, noun{}, err
	}
	// The dry run gets a generated name, so the file does not need one.
	if meta := (unstructured.Unstructured{Object: d.Object}); meta.GetName() == "" && meta.GetGenerateName() == "" {
		meta.SetGenerateName("unnamed-")
	}
	object, err := d.Decode()
	if err != nil {
		return nil, noun{}, wrong("%w", err)
	}
	if r, ok := object.(*v1alpha1.InstanceResize); ok {
		r.ObjectMeta = unnamed(&r.ObjectMeta)
		r.Spec.DryRun, r.Spec.Suspend = true, false
		return r, ours("resizes"), nil
	}
	x := object.(*v1alpha1.ChaosExperiment)
	x.ObjectMeta = unnamed(&x.ObjectMeta)
	x.Spec.DryRun, x.Spec.Suspend, x.Spec.Abort, x.Spec.StartingDeadline = true, false, false, nil
	return x, ours("experiments"), nil
}

// unnamed returns metadata with a generated name, so that the dry run does not conflict with the real
// resource.
func unnamed(m *metav1.ObjectMeta) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: m.Namespace, GenerateName: "plan-" + strings.TrimSuffix(cmp.Or(m.Name, m.GenerateName), "-") + "-"}
}

// discard deletes a dry run, even after an interrupt.
func (c *command) discard(ctx context.Context, s *session, n noun, o client.Object) {
	once, cancel := c.within(context.WithoutCancel(ctx))
	defer cancel()
	if err := s.Delete(once, o); client.IgnoreNotFound(err) != nil {
		fmt.Fprintf(c.errOut, "could not delete dry run %s, which has no effect on databases: %v\n", o.GetName(), c.explain("delete "+n.names[0], err))
	}
}

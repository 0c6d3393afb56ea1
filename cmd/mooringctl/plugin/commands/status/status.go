// Package status implements the status and doctor commands, which check the installation and the nodes.
package status

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/system"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// maxListedAgents is the maximum number of agents to list in full. With more, only unready agents are listed.
const maxListedAgents = 12

// Overview is the output of status. Parts that could not be read are omitted or null.
type Overview struct {
	// Namespace is where Mooring runs.
	Namespace  string           `json:"namespace"`
	Controller *controllerState `json:"controller,omitempty"`
	Agents     *agentsState     `json:"agents,omitempty"`
	// Halted is true if the kill switch is on.
	Halted   bool            `json:"halted"`
	Policies []client.Object `json:"policies"`
	// Experiments and Resizes contain only unfinished resources.
	Experiments []client.Object `json:"experiments"`
	Resizes     []client.Object `json:"resizes"`
	// Problems and NotChecked have one sentence for each problem, and for each check that could not run.
	Problems   []string `json:"problems"`
	NotChecked []string `json:"notChecked"`
}

type controllerState struct {
	Ready int `json:"ready"`
	Pods  int `json:"pods"`
	// Leader is the name of the leader pod. If there is no leader, Message gives the reason.
	Leader  string `json:"leader"`
	Message string `json:"message,omitempty"`
	leader  *corev1.Pod
}

type agentsState struct {
	Ready  int           `json:"ready"`
	Wanted int           `json:"wanted"`
	Pods   []*agentState `json:"pods"`
	// ready is one of the ready agents, or nil.
	ready *corev1.Pod
}

type agentState struct {
	Node     string      `json:"node"`
	Pod      string      `json:"pod"`
	Ready    bool        `json:"ready"`
	Version  string      `json:"version"`
	Restarts int32       `json:"restarts"`
	Created  metav1.Time `json:"created"`
	Message  string      `json:"message,omitempty"`
}

func agentStateOf(p *corev1.Pod) *agentState {
	return &agentState{
		Node:     p.Spec.NodeName,
		Pod:      p.Name,
		Ready:    podReady(p),
		Version:  version(p),
		Restarts: restarts(p),
		Created:  p.CreationTimestamp,
		Message:  podMessage(p),
	}
}

// NewCommand returns the status command.
func NewCommand(c *plugin.Client) *cobra.Command {
	var fail failOnProblems
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the controller, agents, policies and operations in progress",
		Long: "status shows the controller, the agents, the policies and the operations in progress. It then lists\n" +
			"problems: unready pods, agents that the controller cannot reach, certificates in their last 30 days,\n" +
			"CRDs that are older than the controller, users that are not recorded, policies that are not applied,\n" +
			"schedules that cannot run, and instances with a critical finding.",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, err := c.Open()
			if err != nil {
				return err
			}

			// If one part cannot be read, show the other parts anyway.
			o := &Overview{Problems: []string{}, NotChecked: []string{}}
			err = plugin.JoinDistinct(systemStatus(cmd.Context(), c, s, o), workStatus(cmd.Context(), c, s, o))
			if o.Agents != nil {
				o.checkInstallation(cmd.Context(), c, s)
			}

			o.checkPolicies(c)
			o.checkSchedules(cmd.Context(), c, s)
			printErr := c.Print(o, func() error { return errors.Join(printStatus(c, s, o), printProblems(c, o)) })
			for _, text := range o.NotChecked {
				fmt.Fprintln(c.ErrOut, "cannot check", screen.OneLine(text))
			}
			return errors.Join(printErr, err, fail.check(len(o.Problems) > 0, len(o.NotChecked) > 0))
		},
	}
	fail.register(cmd)
	return cmd
}

// systemStatus adds the controller and the agents to o. A missing permission causes only a warning,
// because some users have access only to their database namespaces.
func systemStatus(ctx context.Context, c *plugin.Client, s *plugin.Session, o *Overview) error {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	var err error

	o.Controller, err = readController(ctx, c, s)
	if err == nil {
		o.Agents, err = readAgents(ctx, c, s)
	}

	o.Namespace = c.SystemNamespace
	if apierrors.IsForbidden(err) {
		o.notChecked("the controller and agents", c.APIError("read "+c.SystemNamespace, err))
		return nil
	}
	return c.APIError("read "+c.SystemNamespace, err)
}

func readController(ctx context.Context, c *plugin.Client, s *plugin.Session) (*controllerState, error) {
	pods, err := system.Pods(ctx, c, s, system.ControllerName)
	if err != nil {
		return nil, err
	}

	state := &controllerState{Pods: len(pods)}
	for i := range pods {
		if podReady(&pods[i]) {
			state.Ready++
		}
	}

	var lease coordinationv1.Lease
	err = s.Get(ctx, client.ObjectKey{Namespace: c.SystemNamespace, Name: system.ControllerName}, &lease)
	switch {
	case apierrors.IsNotFound(err):
		state.Message = "no leader yet"
	case err != nil:
		return nil, err
	case lease.Spec.HolderIdentity == nil || *lease.Spec.HolderIdentity == "":
		state.Message = "no leader: the previous leader released the lease"
	case lease.Spec.RenewTime != nil && lease.Spec.LeaseDurationSeconds != nil &&
		c.Now().Sub(lease.Spec.RenewTime.Time).Seconds() > float64(*lease.Spec.LeaseDurationSeconds):
		state.Message = fmt.Sprintf("no leader: %s has not renewed the lease for %s", *lease.Spec.HolderIdentity,
			screen.Age(c.Now(), lease.Spec.RenewTime.Time))
	default:
		state.Leader = *lease.Spec.HolderIdentity
	}

	if i := slices.IndexFunc(pods, func(p corev1.Pod) bool { return p.Name == state.Leader }); i >= 0 {
		state.leader = &pods[i]
	}
	return state, nil
}

func readAgents(ctx context.Context, c *plugin.Client, s *plugin.Session) (*agentsState, error) {
	pods, err := system.Pods(ctx, c, s, system.AgentName)
	if err != nil {
		return nil, err
	}

	var set appsv1.DaemonSet
	state := &agentsState{Wanted: len(pods), Pods: []*agentState{}}
	switch err := s.Get(ctx, client.ObjectKey{Namespace: c.SystemNamespace, Name: system.AgentName}, &set); {
	case err == nil:
		state.Wanted = int(set.Status.DesiredNumberScheduled)
	case !apierrors.IsNotFound(err):
		return nil, err
	}

	slices.SortFunc(pods, func(a, b corev1.Pod) int { return cmp.Compare(a.Spec.NodeName, b.Spec.NodeName) })
	for i := range pods {
		a := agentStateOf(&pods[i])
		if a.Ready {
			state.ready = &pods[i]
			state.Ready++
		}
		state.Pods = append(state.Pods, a)
	}
	return state, nil
}

// workStatus adds the kill switch, the policies and the unfinished operations to o.
func workStatus(ctx context.Context, c *plugin.Client, s *plugin.Session, o *Overview) (err error) {
	if o.agentOnly() {
		return nil
	}
	o.Halted = halted(ctx, c, s)

	o.Policies, err = resources.List(ctx, c, s, resources.Known("policies"))
	if err != nil {
		return err
	}

	for _, x := range []struct {
		what string
		into *[]client.Object
	}{{"experiments", &o.Experiments}, {"resizes", &o.Resizes}} {
		all, err := resources.List(ctx, c, s, resources.Known(x.what))
		if err != nil {
			return err
		}
		*x.into = slices.DeleteFunc(all, func(o client.Object) bool {
			over, _ := resources.Finished(o)
			return over
		})
	}
	return nil
}

func printStatus(c *plugin.Client, s *plugin.Session, o *Overview) error {
	if x := o.Controller; x != nil && !o.missing() && !o.agentOnly() {
		fmt.Fprintf(c.Out, "controller  %d of %d ready, %s\n", x.Ready, x.Pods, cmp.Or(x.Message, "leader "+x.Leader))
	}
	if o.Agents != nil && !o.missing() {
		if err := printAgents(c, o.Agents); err != nil {
			return err
		}
	}
	if o.Halted {
		fmt.Fprintf(c.Out, "experiments are halted in the whole cluster; run `%s chaos halt --off` to allow them again\n\n", c.Name)
	}

	if o.Policies != nil {
		if err := resources.PrintTable(c, resources.Known("policies"), o.Policies); err != nil {
			return err
		}
		resources.WarnIfEmpty(c, s, resources.Known("policies"), len(o.Policies))
	}
	if len(o.Experiments) > 0 {
		fmt.Fprintln(c.Out)
		if err := resources.PrintTable(c, resources.Known("experiments"), o.Experiments); err != nil {
			return err
		}
	}

	if len(o.Resizes) == 0 {
		return nil
	}

	fmt.Fprintln(c.Out)
	return resources.PrintTable(c, resources.Known("resizes"), o.Resizes)
}

func printProblems(c *plugin.Client, o *Overview) error {
	if len(o.Problems) == 0 {
		return nil
	}
	text := "\nProblems:\n"
	for _, p := range o.Problems {
		text += "  " + screen.OneLine(p) + "\n"
	}
	_, err := fmt.Fprint(c.Out, text)
	return err
}

func printAgents(c *plugin.Client, a *agentsState) error {
	fmt.Fprintf(c.Out, "agents      %d of %d ready\n\n", a.Ready, a.Wanted)
	shown := a.Pods
	if len(shown) > maxListedAgents {
		shown = slices.DeleteFunc(slices.Clone(shown), func(a *agentState) bool { return a.Ready })
	}
	if len(shown) == 0 {
		return nil
	}

	t := screen.Table(c.Out, "NODE", "AGENT", "READY", "VERSION", "RESTARTS", "AGE", "MESSAGE")
	for _, a := range shown {
		screen.Row(t, a.Node, a.Pod, screen.YesNo(a.Ready), a.Version, a.Restarts, screen.Age(c.Now(), a.Created.Time), a.Message)
	}
	if err := t.Flush(); err != nil {
		return fmt.Errorf("print: %w", err)
	}

	_, err := fmt.Fprintln(c.Out)
	return err
}

func podReady(p *corev1.Pod) bool {
	for _, cond := range p.Status.Conditions {
		if cond.Type == corev1.PodReady {
			return cond.Status == corev1.ConditionTrue && p.DeletionTimestamp == nil
		}
	}
	return false
}

// version returns the tag of the pod's image, or else its digest.
func version(p *corev1.Pod) string {
	if len(p.Spec.Containers) == 0 {
		return ""
	}
	image := p.Spec.Containers[0].Image
	image, digest, _ := strings.Cut(image, "@")
	if i := strings.LastIndexByte(image, ':'); i > strings.LastIndexByte(image, '/') {
		return image[i+1:]
	}
	return digest
}

func restarts(p *corev1.Pod) int32 {
	var n int32
	for _, s := range p.Status.ContainerStatuses {
		n += s.RestartCount
	}
	return n
}

// podMessage returns the reason why a pod is not ready.
func podMessage(p *corev1.Pod) string {
	switch {
	case p.DeletionTimestamp != nil:
		return "is being deleted"
	case podReady(p):
		return ""
	case p.Status.Message != "":
		return p.Status.Message
	}

	for _, s := range p.Status.ContainerStatuses {
		switch {
		case s.State.Waiting != nil:
			return s.State.Waiting.Reason + " " + s.State.Waiting.Message
		case s.State.Terminated != nil:
			return "terminated: " + s.State.Terminated.Reason + " " + s.State.Terminated.Message
		}
	}

	for _, cond := range p.Status.Conditions {
		if cond.Status != corev1.ConditionTrue && cond.Message != "" {
			return cond.Message
		}
	}
	return string(p.Status.Phase)
}

// halted reports whether the kill switch is on. It returns false if the MooringConfig is missing or
// cannot be read.
func halted(ctx context.Context, c *plugin.Client, s *plugin.Session) bool {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	var x v1alpha1.MooringConfig
	return s.Get(ctx, client.ObjectKey{Name: v1alpha1.ConfigName}, &x) == nil && x.Spec.Chaos.Halt
}

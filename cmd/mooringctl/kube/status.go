package kube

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
)

// screenful is the maximum number of agents to list in full. With more, only unready agents are listed.
const screenful = 12

// overview is the output of status. Parts that could not be read are omitted or null.
type overview struct {
	Controller *controllerState `json:"controller,omitempty"`
	Agents     *agentsState     `json:"agents,omitempty"`
	// Halted is true if the kill switch is on.
	Halted   bool            `json:"halted"`
	Policies []client.Object `json:"policies"`
	// Experiments and Resizes contain only unfinished resources.
	Experiments []client.Object `json:"experiments"`
	Resizes     []client.Object `json:"resizes"`
}

type controllerState struct {
	Ready int `json:"ready"`
	Pods  int `json:"pods"`
	// Leader is the name of the leader pod. If there is no leader, Message gives the reason.
	Leader  string `json:"leader"`
	Message string `json:"message,omitempty"`
}

type agentsState struct {
	Ready  int           `json:"ready"`
	Wanted int           `json:"wanted"`
	Pods   []*agentState `json:"pods"`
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
	return &agentState{Node: p.Spec.NodeName, Pod: p.Name, Ready: podReady(p), Version: version(p), Restarts: restarts(p), Created: p.CreationTimestamp, Message: podMessage(p)}
}

func (c *command) statusCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "status",
		Short: "Show the controller, agents, policies and operations in progress",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, err := c.open()
			if err != nil {
				return err
			}
			// If one part cannot be read, show the other parts anyway.
			o := &overview{}
			err = joinDistinct(c.systemStatus(cmd.Context(), s, o), c.workStatus(cmd.Context(), s, o))
			return errors.Join(c.show(o, func() error { return c.printStatus(s, o) }), err)
		},
	}
}

// systemStatus adds the controller and the agents to o. A missing permission causes only a warning,
// because some users have access only to their database namespaces.
func (c *command) systemStatus(ctx context.Context, s *session, o *overview) error {
	ctx, cancel := c.within(ctx)
	defer cancel()
	var err error
	if o.Controller, err = c.controllerState(ctx, s); err == nil {
		o.Agents, err = c.agentsState(ctx, s)
	}
	if apierrors.IsForbidden(err) {
		fmt.Fprintf(c.errOut, "cannot show the controller and agents: %v\n", c.explain("read "+c.system, err))
		return nil
	}
	return c.explain("read "+c.system, err)
}

func (c *command) controllerState(ctx context.Context, s *session) (*controllerState, error) {
	pods, err := c.systemPods(ctx, s, controllerName)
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
	err = s.Get(ctx, client.ObjectKey{Namespace: c.system, Name: controllerName}, &lease)
	switch {
	case apierrors.IsNotFound(err):
		state.Message = "no leader yet"
	case err != nil:
		return nil, err
	case lease.Spec.HolderIdentity == nil || *lease.Spec.HolderIdentity == "":
		state.Message = "no leader: the previous leader released the lease"
	case lease.Spec.RenewTime != nil && lease.Spec.LeaseDurationSeconds != nil &&
		c.now().Sub(lease.Spec.RenewTime.Time).Seconds() > float64(*lease.Spec.LeaseDurationSeconds):
		state.Message = fmt.Sprintf("no leader: %s has not renewed the lease for %s", *lease.Spec.HolderIdentity, c.age(lease.Spec.RenewTime.Time))
	default:
		state.Leader = *lease.Spec.HolderIdentity
	}
	return state, nil
}

func (c *command) agentsState(ctx context.Context, s *session) (*agentsState, error) {
	pods, err := c.systemPods(ctx, s, agentName)
	if err != nil {
		return nil, err
	}
	var set appsv1.DaemonSet
	state := &agentsState{Wanted: len(pods), Pods: []*agentState{}}
	switch err := s.Get(ctx, client.ObjectKey{Namespace: c.system, Name: agentName}, &set); {
	case err == nil:
		state.Wanted = int(set.Status.DesiredNumberScheduled)
	case !apierrors.IsNotFound(err):
		return nil, err
	}
	slices.SortFunc(pods, func(a, b corev1.Pod) int { return cmp.Compare(a.Spec.NodeName, b.Spec.NodeName) })
	for i := range pods {
		a := agentStateOf(&pods[i])
		if a.Ready {
			state.Ready++
		}
		state.Pods = append(state.Pods, a)
	}
	return state, nil
}

// workStatus adds the kill switch, the policies and the unfinished operations to o.
func (c *command) workStatus(ctx context.Context, s *session, o *overview) (err error) {
	o.Halted = c.halted(ctx, s)
	if o.Policies, err = c.objects(ctx, s, ours("policies")); err != nil {
		return err
	}
	for _, x := range []struct {
		what string
		into *[]client.Object
	}{{"experiments", &o.Experiments}, {"resizes", &o.Resizes}} {
		all, err := c.objects(ctx, s, ours(x.what))
		if err != nil {
			return err
		}
		*x.into = slices.DeleteFunc(all, func(o client.Object) bool {
			over, _ := ended(o)
			return over
		})
	}
	return nil
}

func (c *command) printStatus(s *session, o *overview) error {
	if x := o.Controller; x != nil {
		fmt.Fprintf(c.out, "controller  %d of %d ready, %s\n", x.Ready, x.Pods, cmp.Or(x.Message, "leader "+x.Leader))
	}
	if o.Agents != nil {
		if err := c.printAgents(o.Agents); err != nil {
			return err
		}
	}
	if o.Halted {
		fmt.Fprintf(c.out, "experiments are halted in the whole cluster; run `%s chaos halt --off` to allow them again\n\n", c.name)
	}
	if o.Policies != nil {
		if err := c.printObjects(ours("policies"), o.Policies); err != nil {
			return err
		}
		c.none(s, ours("policies"), len(o.Policies))
	}
	if len(o.Experiments) > 0 {
		fmt.Fprintln(c.out)
		if err := c.printObjects(ours("experiments"), o.Experiments); err != nil {
			return err
		}
	}
	if len(o.Resizes) == 0 {
		return nil
	}
	fmt.Fprintln(c.out)
	return c.printObjects(ours("resizes"), o.Resizes)
}

func (c *command) printAgents(a *agentsState) error {
	fmt.Fprintf(c.out, "agents      %d of %d ready\n\n", a.Ready, a.Wanted)
	shown := a.Pods
	if len(shown) > screenful {
		shown = slices.DeleteFunc(slices.Clone(shown), func(a *agentState) bool { return a.Ready })
	}
	if len(shown) == 0 {
		return nil
	}
	t := table(c.out, "NODE", "AGENT", "READY", "VERSION", "RESTARTS", "AGE", "MESSAGE")
	for _, a := range shown {
		row(t, a.Node, a.Pod, yes(a.Ready), a.Version, a.Restarts, c.age(a.Created.Time), a.Message)
	}
	if err := t.Flush(); err != nil {
		return fmt.Errorf("print: %w", err)
	}
	_, err := fmt.Fprintln(c.out)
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

package capacity

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/utils/ptr"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/cmd/mooringctl/manifest"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/resources/fit/podspec"
)

// maxWorkloadBytes is the limit of spec.fit.workloads.
const maxWorkloadBytes = 512 << 10

// workloadFile is what a file would create.
type workloadFile struct {
	query.Workloads
	// namespace is empty if the file names none.
	namespace string
	pods      int
	// skipped describes the resources that may create a database, in a way that Mooring does not know.
	skipped []string
	// minReplicas has the bounds of its autoscalers, by the KIND/NAME of their targets.
	minReplicas map[string]int
	// priorityClasses are those that it defines.
	priorityClasses []string
}

func askWorkloads(ctx context.Context, c *plugin.Client, path, pool string) error {
	file, err := readWorkloads(path)
	if err != nil {
		return err
	}

	encoded, err := json.Marshal(file.Workloads)
	if err != nil {
		return fmt.Errorf("encode the workloads: %w", err)
	}

	if len(encoded) > maxWorkloadBytes {
		return plugin.Invalidf("the scheduling constraints in the file exceed %s: split it", units.Memory(maxWorkloadBytes))
	}

	s, err := c.Open()
	if err != nil {
		return err
	}

	var target corev1.Pod
	target.Namespace = file.namespace

	err = c.SetNamespace(s, &target)
	if err != nil {
		return err
	}

	request := query.FitRequest{Pool: pool, Fit: &v1alpha1.FitRequest{Workloads: string(encoded)}}
	reply, err := query.KindFit.Ask(ctx, c.Queries(s), target.Namespace, request)
	if err != nil {
		return queryError(c, err)
	}

	file.checkPriorityClasses(ctx, c, s)

	scope := "the file's StatefulSets, Deployments and Pods, in " + query.ScopeOf(target.Namespace, pool)
	result := reply.Conclude(scope, "the workload", file.skipped...)

	err = c.Print(reply, func() error { return printPlacement(c, reply) })
	if err != nil {
		return err
	}

	return plugin.Conclude(result)
}

func readWorkloads(path string) (*workloadFile, error) {
	documents, err := manifest.ReadSome(path, os.Stdin, isRead)
	if err != nil {
		return nil, plugin.Invalidf("%w", err)
	}

	file := &workloadFile{minReplicas: map[string]int{}}
	for _, d := range documents {
		err := file.add(d)
		if err != nil {
			return nil, plugin.Invalidf("%w", err)
		}
	}

	for i := range file.Sets {
		set := &file.Sets[i]
		set.Replicas = max(set.Replicas, file.minReplicas[set.Kind+"/"+set.Template.Name])
		file.pods += set.Replicas
	}

	switch {
	case file.pods == 0 && len(file.Sets) > 0:
		return nil, plugin.Invalidf("the file creates no pod, because its replicas are 0")
	case file.pods > query.MaxNewPods:
		return nil, plugin.Invalidf("the file has %d pods, and at most %d can be checked together", file.pods, query.MaxNewPods)
	case file.pods == 0:
		return nil, plugin.Invalidf("the file has no StatefulSet, Deployment or Pod to place: " +
			"for an operator's resource, pass a StatefulSet like the one that it creates")
	}

	return file, nil
}

func (f *workloadFile) add(d *manifest.Document) error {
	if !isRead(d.APIVersion, d.Kind) {
		if !isHarmless(d) {
			f.skipped = append(f.skipped, screen.OneLine(d.String())+" may create or limit a database, and Mooring cannot read it")
		}

		return nil
	}

	err := readers[groupOf(d.APIVersion)+"/"+d.Kind](f, d)
	if err != nil {
		return err
	}

	namespace, _, _ := unstructured.NestedString(d.Object, "metadata", "namespace")
	if namespace != "" && cmp.Or(f.namespace, namespace) != namespace {
		return fmt.Errorf("%s: the file has resources of two namespaces: check one at a time", d.Position("metadata.namespace"))
	}

	f.namespace = cmp.Or(f.namespace, namespace)
	return nil
}

func (f *workloadFile) addPod(d *manifest.Document) error {
	var pod corev1.Pod
	err := d.DecodeBuiltin(&pod)
	if err != nil {
		return err
	}

	// A pod that was exported from a cluster names the node that it already has.
	if !pod.CreationTimestamp.IsZero() {
		pod.Spec.NodeName = ""
	}

	return f.addSet(d, query.PodSet{Replicas: 1}, &pod.ObjectMeta, pod.Labels, &pod.Spec)
}

func (f *workloadFile) addStatefulSet(d *manifest.Document) error {
	var object appsv1.StatefulSet
	err := d.DecodeBuiltin(&object)
	if err != nil {
		return err
	}

	set := query.PodSet{Replicas: int(ptr.Deref(object.Spec.Replicas, 1))}
	if object.Spec.Ordinals != nil {
		set.FirstOrdinal = int(object.Spec.Ordinals.Start)
	}

	for _, claim := range object.Spec.VolumeClaimTemplates {
		set.ClaimTemplates = append(set.ClaimTemplates, reduceClaim(&claim))
	}

	return f.addSet(d, set, &object.ObjectMeta, object.Spec.Template.Labels, &object.Spec.Template.Spec)
}

func (f *workloadFile) addDeployment(d *manifest.Document) error {
	var object appsv1.Deployment
	err := d.DecodeBuiltin(&object)
	if err != nil {
		return err
	}

	set := query.PodSet{Replicas: int(ptr.Deref(object.Spec.Replicas, 1))}
	return f.addSet(d, set, &object.ObjectMeta, object.Spec.Template.Labels, &object.Spec.Template.Spec)
}

func (f *workloadFile) addSet(
	d *manifest.Document, set query.PodSet, owner *metav1.ObjectMeta, labels map[string]string, spec *corev1.PodSpec,
) error {
	pod := &corev1.Pod{Spec: *spec}
	pod.Name = cmp.Or(owner.Name, owner.GenerateName)
	pod.Labels = labels

	if pod.Name == "" || len(spec.Containers) == 0 || set.Replicas < 0 {
		return fmt.Errorf("%s: %s needs a name, a container, and replicas of at least 0", d.Position(""), d)
	}

	set.Kind = d.Kind
	set.Template = podspec.Reduce(pod)
	f.Sets = append(f.Sets, set)

	return nil
}

func (f *workloadFile) addClaim(d *manifest.Document) error {
	var claim corev1.PersistentVolumeClaim
	err := d.DecodeBuiltin(&claim)
	if err != nil {
		return err
	}

	f.Claims = append(f.Claims, reduceClaim(&claim))
	return nil
}

func reduceClaim(claim *corev1.PersistentVolumeClaim) corev1.PersistentVolumeClaim {
	reduced := corev1.PersistentVolumeClaim{Spec: claim.Spec}
	reduced.Name = claim.Name

	class, found := claim.Annotations[corev1.BetaStorageClassAnnotation]
	if found {
		reduced.Spec.StorageClassName = &class
	}

	return reduced
}

func (f *workloadFile) addPolicy(d *manifest.Document) error {
	object, err := d.Decode()
	if err != nil {
		return err
	}

	f.Policies = append(f.Policies, *object.(*v1alpha1.DatabasePolicy))
	return nil
}

func printPlacement(c *plugin.Client, reply *query.Fit) error {
	fmt.Fprintf(c.Out, "%s\n\n", screen.OneLine(reply.PlacementSummary()))

	table := screen.Table(c.Out, "POD", "NODE", "RESULT", "REASON")
	for _, pod := range reply.Pods {
		screen.Row(table, pod.Pod, pod.Node, pod.Verdict, pod.Reason)
	}

	return table.Flush()
}

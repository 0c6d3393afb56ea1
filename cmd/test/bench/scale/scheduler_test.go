//go:build kube

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/test/kit/apiserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// TestARealSchedulerStopsAtTheBlueLine has kube-scheduler, with the configuration that is shipped, ask
// the controller as it is shipped. Of five nodes each has one instance with 16 of its 512 GiB, and
// the blue line of memory is at 10 %.
func TestARealSchedulerStopsAtTheBlueLine(t *testing.T) {
	s := newScheduling(t)

	before := s.told(0)
	s.create(s.pod("fits", "35Gi", "node-00000", s.claim("fits")))
	s.await("a new one that stays below the line gets its node", func() error { return s.provision("fits") })
	s.await("the controller knows where it is", func() error {
		if s.told(0) == before {
			return fmt.Errorf("it is on %q", s.get("fits").Spec.NodeName)
		}
		return nil
	})

	// The first one has not started, and its agent does not count it.
	s.create(s.pod("next", "1Gi", "node-00000", s.claim("next")))
	s.awaitRefusal("next", "1 node(s) of NodePool core would exceed the blue threshold for memory (10 %)")

	s.create(s.pod("large", "36Gi", "", s.claim("large")))
	s.awaitRefusal("large", "5 node(s) of NodePool core would exceed the blue threshold for memory")
	_, err := s.api.Kubectl(t.Context(), "annotate", "pod", "-n", namespace(0), "large", v1alpha1.LetInAnnotation+"=true")
	require.NoError(t, err)
	s.await("it is let in", func() error { return s.provision("large") })
	s.awaitNode("large")

	back := s.claim("back")
	s.bind(back)
	s.create(s.pod("back", "100Gi", "node-00001", back))
	s.awaitNode("back")

	// By requests there would be room on this node without the one that is back.
	s.create(&schedulingv1.PriorityClass{ObjectMeta: metav1.ObjectMeta{Name: "core"}, Value: 1000})
	urgent := s.pod("urgent", "450Gi", "node-00001", s.claim("urgent"))
	urgent.Spec.PriorityClassName = "core"
	s.create(urgent)
	s.awaitRefusal("urgent", "Insufficient memory")
	require.Empty(t, s.get("urgent").Status.NominatedNodeName)
	require.Nil(t, s.get("back").DeletionTimestamp, "it was evicted for one that may not have its node")
	require.NoError(t, s.kube.Delete(t.Context(), urgent))

	require.NoError(t, s.leader.Kill())
	s.create(s.pod("alone", "100Gi", "node-00002", s.claim("alone")))
	s.await("without a controller the scheduler chooses by itself", func() error { return s.provision("alone") })
	s.awaitNode("alone")
}

// scheduling is a cluster with a scheduler, in which the test is the provisioner of volumes.
type scheduling struct {
	*measurement
	t      *testing.T
	leader *instance
}

func newScheduling(t *testing.T) *scheduling {
	c, err := startControlPlane(t.Context(), t.TempDir(), "../../../../deploy/crds")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, c.Kill()) })
	s := &scheduling{t: t, measurement: &measurement{api: c, bin: "../../../../bin", crowd: newCrowd(clusterSize, 1, 0)}}
	require.NoError(t, s.connect(s.api.Kubeconfig))
	require.NoError(t, s.settle(t.Context()))
	var stop func()
	s.port, stop, err = serve(s.crowd, s.api.Authority)
	require.NoError(t, err)
	t.Cleanup(stop)
	for _, n := range s.nodes {
		_, err := s.api.Kubectl(t.Context(), "label", "node", n.name, "tier=core", "name="+n.name)
		require.NoError(t, err)
	}

	pool := &v1alpha1.NodePool{ObjectMeta: metav1.ObjectMeta{Name: "core"}, Spec: v1alpha1.NodePoolSpec{
		NodeSelector: metav1.LabelSelector{MatchLabels: map[string]string{"tier": "core"}},
		CPU:          v1alpha1.PoolLines{Blue: 60, Yellow: 75, Red: 90}, Memory: v1alpha1.PoolLines{Blue: 10, Yellow: 80, Red: 88},
	}}
	s.create(pool)
	s.create(&storagev1.StorageClass{
		ObjectMeta:        metav1.ObjectMeta{Name: "local"},
		Provisioner:       "test",
		VolumeBindingMode: new(storagev1.VolumeBindingWaitForFirstConsumer),
	})
	s.startExtender()
	s.await("the pool's lines are in force", func() error {
		if err := s.kube.Get(t.Context(), client.ObjectKeyFromObject(pool), pool); err != nil || pool.Status.Applied != clusterSize {
			return errors.Join(err, fmt.Errorf("%+v", pool.Status))
		}
		return nil
	})
	return s
}

// startExtender starts the controller, and a scheduler that asks it.
func (s *scheduling) startExtender() {
	own := agentPod(s.nodes[0])
	own.Name = "first"
	own.Labels = nil
	require.NoError(s.t, s.crowd.run(s.t.Context(), own, "10.0.0.7"))
	dir := s.t.TempDir()
	require.NoError(s.t, s.api.Authority.WriteTLSDir(dir, apiserver.Subject{Name: "mooring-extender", DNS: []string{"mooring-extender"}}))
	port, err := rig.FreePort()
	require.NoError(s.t, err)
	at := fmt.Sprintf("127.0.0.1:%d", port)
	shipped, err := os.ReadFile("../../../../deploy/components/extender/scheduler.yaml")
	require.NoError(s.t, err)
	config := strings.NewReplacer("CLUSTER-IP", at, "/etc/kubernetes/mooring", s.api.Path("tls"), "/etc/kubernetes/scheduler.conf",
		s.api.Kubeconfig,
		"httpTimeout: 1s", "httpTimeout: 30s", // a busy machine is not to look like a controller that is away
	).Replace(string(shipped))
	require.NoError(s.t, os.WriteFile(dir+"/scheduler.yaml", []byte(config), 0o600))
	s.leader, err = s.controller("first", "--extender="+at, "--extender-tls-dir="+dir)
	require.NoError(s.t, err)
	require.NoError(s.t, s.api.StartComponent("kube-scheduler", "--config="+dir+"/scheduler.yaml"))
	s.await("the Service leads to the controller", func() error {
		_, err := s.api.Kubectl(s.t.Context(), "get", "endpointslice", "-n", system, "mooring-extender")
		return err
	})
}

// told is the digest of what a node's agent was told last.
func (s *scheduling) told(node int) string {
	reply, _ := s.nodes[node].status()
	return reply.GetPolicyDigest()
}

func (s *scheduling) create(o client.Object) {
	s.t.Helper()
	require.NoError(s.t, s.kube.Create(s.t.Context(), o))
}

func (s *scheduling) get(name string) *corev1.Pod {
	s.t.Helper()
	var p corev1.Pod
	require.NoError(s.t, s.kube.Get(s.t.Context(), client.ObjectKey{Namespace: namespace(0), Name: name}, &p))
	return &p
}

// pod is an instance that wants one node, or any.
func (s *scheduling) pod(name, memory, node string, claim *corev1.PersistentVolumeClaim) *corev1.Pod {
	p := database(namespace(0), name, name, "primary", "")
	size := corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("1"), corev1.ResourceMemory: resource.MustParse(memory)}
	p.Spec.Containers[0].Resources = corev1.ResourceRequirements{Limits: size}
	p.Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}} // no kubelet says that its node is ready
	p.Spec.Volumes = []corev1.Volume{
		{
			Name:         "data",
			VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claim.Name}},
		},
	}
	if node != "" {
		p.Spec.NodeSelector = map[string]string{"name": node}
	}
	return p
}

func (s *scheduling) claim(name string) *corev1.PersistentVolumeClaim {
	c := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: namespace(0), Name: name},
		Spec: corev1.PersistentVolumeClaimSpec{
			StorageClassName: new("local"), AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
			Resources: corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}},
		}}
	s.create(c)
	return c
}

// provision gives a claim its volume if the scheduler has chosen a node for it.
func (s *scheduling) provision(name string) error {
	var c corev1.PersistentVolumeClaim
	require.NoError(s.t, s.kube.Get(s.t.Context(), client.ObjectKey{Namespace: namespace(0), Name: name}, &c))
	if c.Annotations["volume.kubernetes.io/selected-node"] == "" {
		return fmt.Errorf("no node is chosen: %v", s.get(name).Status.Conditions)
	}
	s.bind(&c)
	return nil
}

func (s *scheduling) bind(c *corev1.PersistentVolumeClaim) {
	s.create(&corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: c.Name}, Spec: corev1.PersistentVolumeSpec{
		StorageClassName: "local", AccessModes: c.Spec.AccessModes, Capacity: c.Spec.Resources.Requests,
		ClaimRef:               &corev1.ObjectReference{Namespace: c.Namespace, Name: c.Name, UID: c.UID},
		PersistentVolumeSource: corev1.PersistentVolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: "/data"}},
	}})
	c.Spec.VolumeName = c.Name
	metav1.SetMetaDataAnnotation(&c.ObjectMeta, "pv.kubernetes.io/bind-completed", "yes")
	require.NoError(s.t, s.kube.Update(s.t.Context(), c))
}

func (s *scheduling) await(what string, ask func() error) {
	s.t.Helper()
	require.NoError(s.t, until(s.t.Context(), patience, func(context.Context) error { return errors.Join(ask(), s.api.Died()) }), what)
}

func (s *scheduling) awaitNode(name string) {
	s.t.Helper()
	s.await(name+" has a node", func() error {
		if p := s.get(name); p.Spec.NodeName == "" {
			return fmt.Errorf("%v", p.Status.Conditions)
		}
		return nil
	})
}

func (s *scheduling) awaitRefusal(name, why string) {
	s.t.Helper()
	s.await(name+" is refused", func() error {
		if said := fmt.Sprint(s.get(name).Status.Conditions); !strings.Contains(said, why) {
			return errors.New(said)
		}
		return nil
	})
}

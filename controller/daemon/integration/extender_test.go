package integration

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	extenderv1 "k8s.io/kube-scheduler/extender/v1"

	"github.com/mooring-dev/mooring/agent/system/transport"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/daemon"
	"github.com/mooring-dev/mooring/controller/daemon/wiring"
	"github.com/mooring-dev/mooring/controller/resources/nodepool"
)

// crowded has a pool of n0, which has room for one more processor below its blue line, and n1,
// which has none. It returns an instance of that size whose claim has no volume yet.
func crowded(w *world, change ...func(*v1alpha1.NodePool)) *corev1.Pod {
	pooled(w, change...)
	w.measured("core", 5000, 5001)
	require.NoError(w,
		w.kube.Create(w.Context(), &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: "data"}}))
	pod := fixture.Pod(7)
	pod.Spec.NodeName = ""
	pod.Status = corev1.PodStatus{Phase: corev1.PodPending}
	pod.Spec.Volumes = []corev1.Volume{{Name: "settings"}, claimed("data")}
	return pod
}

func claimed(name string) corev1.Volume {
	return corev1.Volume{
		Name:         name,
		VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: name}},
	}
}

func synced() bool { return true }

// extend sends the extender a request and decodes its reply.
func (w *world) extend(path string, reply, request any) {
	w.Helper()
	out := httptest.NewRecorder()
	w.r.Extender.Handler(synced).ServeHTTP(out, httptest.NewRequest(http.MethodPost, path, bytes.NewReader(encode(w, request))))
	require.Equal(w, http.StatusOK, out.Code, out.Body.String())
	require.NoError(w, json.Unmarshal(out.Body.Bytes(), reply))
}

// open returns the nodes that the extender leaves to a pod, and why it takes the others away.
func (w *world) open(pod *corev1.Pod, nodes ...string) ([]string, map[string]string) {
	w.Helper()
	var a extenderv1.ExtenderFilterResult
	w.extend("/filter", &a, &extenderv1.ExtenderArgs{Pod: pod, NodeNames: &nodes})
	require.Empty(w, a.FailedNodes, "the scheduler would evict pods there")
	return *a.NodeNames, a.FailedAndUnresolvableNodes
}

func (w *world) requireOpen(pod *corev1.Pod, node string, want bool, why string) {
	w.Helper()
	open, _ := w.open(pod, node)
	require.Equal(w, want, len(open) == 1, why)
}

func TestANewInstanceStopsAtTheBlueLine(t *testing.T) {
	w := newWorld(t)
	pod := crowded(w)
	open, closed := w.open(pod, "n0", "n1", "n2")
	require.Equal(t, []string{"n0", "n2"}, open, "n2 is in no pool")
	require.Equal(t, map[string]string{
		"n1": "node(s) of NodePool core would exceed the blue threshold for CPU (60 %): add nodes, or annotate the pod with mooring.dev/let-in=true",
	}, closed)
	w.requireOpen(pod, "n1", false, "also where it is the last one")
	require.InDelta(t, 1, w.series("extender_answers_total", "stopped").GetCounter().GetValue(), 0)

	pod.Spec.Containers[0].Resources = corev1.ResourceRequirements{
		Requests: corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("2Gi")},
	}
	_, closed = w.open(pod, "n0")
	require.Contains(t, closed["n0"], "blue threshold for memory (70 %)", "without a limit its request counts")
}

func TestExistingInstanceMayExceedTheBlueThreshold(t *testing.T) {
	for name, change := range map[string]func(*world, *corev1.Pod){
		"one of its claims has a volume": func(w *world, pod *corev1.Pod) {
			require.NoError(w, w.kube.Create(w.Context(), &corev1.PersistentVolumeClaim{
				ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: "log"}, Spec: corev1.PersistentVolumeClaimSpec{VolumeName: "disk"},
			}))
			pod.Spec.Volumes = append(pod.Spec.Volumes, claimed("log"))
		},
		"it is restored from a snapshot": func(w *world, pod *corev1.Pod) {
			require.NoError(w, w.kube.Create(w.Context(), &corev1.PersistentVolumeClaim{
				ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: "copy"},
				Spec: corev1.PersistentVolumeClaimSpec{
					DataSourceRef: &corev1.TypedObjectReference{Kind: "VolumeSnapshot", Name: "last-night"},
				},
			}))
			pod.Spec.Volumes = []corev1.Volume{claimed("copy")}
		},
		"it has no claims": func(_ *world, pod *corev1.Pod) { pod.Spec.Volumes = nil },
		"somebody says so": func(_ *world, pod *corev1.Pod) { pod.Annotations = map[string]string{v1alpha1.LetInAnnotation: "true"} },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			pod := crowded(w)
			change(w, pod)
			w.requireOpen(pod, "n1", true, "it is the last one")
			open, _ := w.open(pod, "n0", "n1")
			require.Equal(t, []string{"n0"}, open)
		})
	}
}

func TestUnknownCapacityFiltersNoNode(t *testing.T) {
	for name, change := range map[string]func(*world, *corev1.Pod){
		"no policy declares the pod": func(_ *world, pod *corev1.Pod) { pod.Labels = nil },
		"the agent is away":          func(w *world, _ *corev1.Pod) { w.agents.nodes["n1"].err = errors.New("gone") },
		"it goes by other lines":     func(w *world, _ *corev1.Pod) { w.measured("former", 0, 9000) },
		"two pools select the node":  func(w *world, _ *corev1.Pod) { pooled(w, func(p *v1alpha1.NodePool) { p.Name = "other" }) },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			pod := crowded(w)
			change(w, pod)
			w.requireOpen(pod, "n1", true, name)
		})
	}
}

func TestAnInstanceCountsOnceFromWhenItHasItsNode(t *testing.T) {
	w := newWorld(t)
	pod := crowded(w)
	w.requireOpen(pod, "n0", true, "pg-0, which the agent knows, is in what it has measured")
	coming := fixture.Pod(8)
	coming.Spec.NodeName = "n0"
	coming.Status = corev1.PodStatus{Phase: corev1.PodPending}
	coming.Labels = nil
	kept, err := wiring.Strip(coming)
	require.NoError(t, err)
	coming = kept.(*corev1.Pod)
	require.NoError(t, w.kube.Create(t.Context(), coming))
	w.requireOpen(pod, "n0", true, "a pod that is no instance counts for nothing")
	coming.Labels = pod.Labels
	w.update(coming)
	w.requireOpen(pod, "n0", false, "one whose image is being pulled does")

	kept, err = wiring.Strip(fixture.Pod(0))
	require.NoError(t, err)
	require.Empty(t, kept.(*corev1.Pod).Spec.Containers, "of those that are ready no more is kept than before")
}

func TestAnInstanceCountsWhilePodsAreEvictedForIt(t *testing.T) {
	w := newWorld(t)
	pod := crowded(w)
	first := pod.DeepCopy()
	first.Name = "first"
	first.UID = "first"
	first.Status.NominatedNodeName = "n0"
	kept, err := wiring.Strip(first)
	require.NoError(t, err)
	require.NoError(t, w.kube.Create(t.Context(), kept.(*corev1.Pod)))
	w.requireOpen(first, "n0", true, "it is not in its own way")
	w.requireOpen(pod, "n0", false, "the room is the first one's")
}

func TestPoolFiltersUnadmittedPods(t *testing.T) {
	for want, admits := range map[string]v1alpha1.PoolAdmission{
		"node(s) of NodePool core do not admit this pod (postgresql)": {Engines: []v1alpha1.Engine{"mysql"}},
		"node(s) of NodePool core do not admit this pod (labels do not match)": {
			PodSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"plane": "data"}},
		},
		"": {Engines: []v1alpha1.Engine{"postgresql"}, PodSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "pg"}}},
	} {
		w := newWorld(t)
		_, closed := w.open(crowded(w, func(p *v1alpha1.NodePool) { p.Spec.Admits = &admits }), "n0")
		require.Equal(t, want, closed["n0"])
	}
}

func TestNoPreemptionOnFilteredNodes(t *testing.T) {
	w := newWorld(t)
	victims := &extenderv1.MetaVictims{Pods: []*extenderv1.MetaPod{{UID: "batch"}}}
	var a extenderv1.ExtenderPreemptionResult
	w.extend("/preempt", &a, &extenderv1.ExtenderPreemptionArgs{
		Pod: crowded(w), NodeNameToMetaVictims: map[string]*extenderv1.MetaVictims{"n0": victims, "n1": victims},
	})
	require.Equal(t, map[string]*extenderv1.MetaVictims{"n0": victims}, a.NodeNameToMetaVictims)
}

func TestExtenderDefersToTheSchedulerOnErrors(t *testing.T) {
	w := newWorld(t)
	pod := crowded(w)
	ready := false
	x := w.r.Extender.Handler(func() bool { return ready })
	ask := func(q any) *httptest.ResponseRecorder {
		body, err := json.Marshal(q)
		require.NoError(t, err)
		out := httptest.NewRecorder()
		x.ServeHTTP(out, httptest.NewRequest(http.MethodPost, "/filter", bytes.NewReader(body)))
		return out
	}
	good := extenderv1.ExtenderArgs{Pod: pod, NodeNames: &[]string{"n1"}}
	require.Equal(t, http.StatusServiceUnavailable, ask(good).Code)
	ready = true
	require.Equal(t, http.StatusOK, ask(good).Code)
	require.Contains(t, ask(extenderv1.ExtenderArgs{Pod: pod, Nodes: &corev1.NodeList{}}).Body.String(), "nodeCacheCapable")
	require.Equal(t, http.StatusInternalServerError, ask("nonsense").Code)
	pod.Spec.Volumes = []corev1.Volume{claimed("unreadable")}
	require.Equal(t, http.StatusInternalServerError, ask(good).Code)
	require.InDelta(t, 3, w.series("extender_answers_total", "unknown").GetCounter().GetValue(), 0)
}

// selfSigned writes one certificate that is the extender's, the scheduler's and their authority.
func selfSigned(t *testing.T, dir string) *tls.Config {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	template := &x509.Certificate{
		DNSNames:              []string{nodepool.ExtenderService},
		NotAfter:              time.Now().Add(time.Hour),
		IsCA:                  true,
		BasicConstraintsValid: true,
	}
	template.Subject.CommonName = nodepool.ExtenderService
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	require.NoError(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	require.NoError(t, err)
	for name, block := range map[string]*pem.Block{
		"tls.crt": {Type: "CERTIFICATE", Bytes: certificate},
		"ca.crt":  {Type: "CERTIFICATE", Bytes: certificate},
		"tls.key": {Type: "PRIVATE KEY", Bytes: private},
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), pem.EncodeToMemory(block), 0o600))
	}

	pair, roots, err := transport.LoadCertificates(dir)
	require.NoError(t, err)
	return &tls.Config{ServerName: nodepool.ExtenderService, RootCAs: roots, Certificates: []tls.Certificate{pair}}
}

func TestOnlyTheSchedulerReachesTheLeadersExtender(t *testing.T) {
	w := newWorld(t)
	dir := t.TempDir()
	w.fresh(func(d *wiring.Dependencies) { d.ExtenderPort = 9755 })
	_, err := daemon.ListenExtender("127.0.0.1:0", "")
	require.ErrorContains(t, err, "-tls-dir")
	_, err = daemon.ListenExtender("127.0.0.1:0", dir)
	require.ErrorContains(t, err, "must contain tls.crt, tls.key and ca.crt")
	first := selfSigned(t, dir)
	l, err := daemon.ListenExtender("127.0.0.1:0", dir)
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- wiring.ServeOn(ctx, l, w.r.Extender.Handler(synced)) }()
	defer func() {
		cancel()
		require.NoError(t, <-ended)
	}()
	ask := func(c *tls.Config) error {
		scheduler := http.Client{Transport: &http.Transport{TLSClientConfig: c, DisableKeepAlives: true}}
		r, err := scheduler.Post("https://"+l.Addr().String()+"/filter", "application/json",
			bytes.NewReader([]byte(`{"Pod": {}, "NodeNames": []}`)))
		if err != nil {
			return err
		}
		require.Equal(t, http.StatusOK, r.StatusCode)
		return r.Body.Close()
	}
	require.NoError(t, ask(first))
	require.Error(t, ask(&tls.Config{ServerName: nodepool.ExtenderService, RootCAs: first.RootCAs}), "any pod")
	second := selfSigned(t, dir)
	require.NoError(t, ask(second), "new files are used without a restart")
	require.Error(t, ask(&tls.Config{ServerName: nodepool.ExtenderService, RootCAs: second.RootCAs, Certificates: first.Certificates}))

	require.NoError(t, w.kube.Create(t.Context(), &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "mooring-system", Name: w.r.Identity},
		Status:     corev1.PodStatus{PodIP: "10.0.0.7"},
	}))
	_, err = w.r.reconcile(t.Context(), key{kind: kindExtender})
	require.NoError(t, err)
	var s discoveryv1.EndpointSlice
	require.NoError(t, w.kube.Get(t.Context(), types.NamespacedName{Namespace: "mooring-system", Name: nodepool.ExtenderService}, &s))
	require.Equal(t, nodepool.ExtenderService, s.Labels[discoveryv1.LabelServiceName])
	require.Equal(t, []string{"10.0.0.7"}, s.Endpoints[0].Addresses)
	require.EqualValues(t, 9755, *s.Ports[0].Port)
}

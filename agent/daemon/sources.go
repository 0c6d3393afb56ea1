package daemon

import (
	"context"
	"errors"
	"net/netip"
	"os"
	"path/filepath"

	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/collect"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/node/kubelet"
	"github.com/mooring-dev/mooring/agent/node/policy"
	"github.com/mooring-dev/mooring/agent/node/statedisk"
)

// mergedSource discovers instances in the node's pods and in its standalone processes.
type mergedSource struct{ kubernetes, standalone discovery.Source }

// Instances implements pods.Source. Until the pod informer has synced, it returns only the instances
// found by the process scan, with their declarations.
func (b mergedSource) Instances(ctx context.Context) (discovery.Result, error) {
	ctx = discovery.WithSharedScan(ctx)
	alone, err := b.standalone.Instances(ctx)
	if err != nil {
		return discovery.Result{}, err
	}

	k8s, err := b.kubernetes.Instances(ctx)
	if errors.Is(err, discovery.ErrNotSynced) {
		alone.Unresolved = append(alone.Unresolved, err.Error())
		return alone, nil
	}
	if err != nil {
		return discovery.Result{}, err
	}
	return discovery.Merge(k8s, alone), nil
}

// sources holds the data sources for instance discovery.
type sources struct {
	instances discovery.Source
	// processes is the part of instances that needs no API server. It can be nil.
	processes discovery.Source
	// The other fields are nil outside Kubernetes.
	pods       policy.PodSource
	api        kubelet.APIServer
	apiAddress func() netip.AddrPort
	secrets    *discovery.Secrets
	useSpecs   func(discovery.SpecLookup)
	running    func() []discovery.Running
	hostIPs    func() []netip.Addr
	pod        func(namespace, name string) *corev1.Pod
	// services must run in the background, such as the pod informer.
	services []Service
}

// prefetch reads the node's processes, which leaves only their changes to the first tick. That reports any error.
func (s *sources) prefetch(ctx context.Context) {
	if s.processes != nil {
		collect.Timed(&state.Snapshot{}, "instances", func() error {
			_, err := s.processes.Instances(ctx)
			return err
		})
	}
}

// openSources sets up discovery. guest identifies the agent's own processes inside the cgroups of instances.
func openSources(cfg *Config, disk *statedisk.Disk, guest func(pid int) bool) (sources, error) {
	o := discovery.Options{ProcRoot: cfg.ProcRoot, CgroupRoot: cfg.CgroupRoot, Guest: guest, KubepodsRoots: []string{cfg.KubeletCgroupRoot}}
	// Some hardened hosts hide process 1 even from root. The agent's own network namespace then counts as the host's.
	if _, err := os.Readlink(filepath.Join(cfg.ProcRoot, "1/ns/net")); err != nil {
		o.HostPID = os.Getpid()
	}
	if !cfg.Kubernetes {
		processes := collect.KeepIdentities(discovery.NewStandalone(o), disk)
		return sources{instances: processes, processes: processes}, nil
	}

	client, err := discovery.NewClient(cfg.Kubeconfig)
	if err != nil {
		return sources{}, err
	}

	k := discovery.NewKubernetes(client.Pods(), cfg.NodeName, o)
	api := discovery.NewAPIServer(client.REST, cfg.NodeName)
	processes := collect.KeepIdentities(k.Standalone(), disk)
	return sources{
		instances: mergedSource{kubernetes: k, standalone: processes}, processes: processes,
		pods: k, api: api, apiAddress: client.Address, secrets: discovery.NewSecrets(client.Secrets), useSpecs: k.UseSpecs,
		running:  k.Running,
		hostIPs:  k.HostIPs,
		pod:      k.Pod,
		services: []Service{{Name: "kubernetes", Run: k.Run}, {Name: "api-server", Run: api.Run}},
	}, nil
}

package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

// onOldKernel must run on cgroup v1. Unless native is set, it hides what Linux 4.19 lacks.
func (s *suite) onOldKernel(ctx context.Context, native bool) (err error) {
	capabilities := s.checkBaseline
	if !native {
		capabilities = func(ctx context.Context) error { return inOrder(ctx, s.checkBaseline, s.checkFallbacks) }
		err = errors.Join(
			kerneltest.BlockSyscalls(kerneltest.SyscallsAfter419, kerneltest.LastSyscall), kerneltest.BlockBPFAfter419(),
			unix.Mount("none", "/sys/kernel/btf", "tmpfs", unix.MS_RDONLY, ""))
	}
	if err := errors.Join(err, bed.MountState(), s.MakeVolume()); err != nil {
		return err
	}

	s.Orders, err = s.StartDatabase(ctx, "orders", 1, 5432, dbserver.StartPostgres)
	if err != nil {
		return err
	}

	return errors.Join(
		s.prepare(ctx),
		s.part(ctx, "statements", s.startAgent, capabilities, s.monitor),
		s.part(ctx, "bpf-faults", s.startAgent, s.injectWithBPF, s.checkRejections),
		s.stopAgent(ctx),
		// A hardened kernel can forbid BPF, so the rest must work without it.
		s.forbidBPF(),
		s.part(ctx, "limits", s.startAgent, s.pin, s.resize),
		s.part(ctx, "faults", s.startAgent, s.injectWithoutBPF, s.deniedSpill, s.measureData, s.killServer),
		s.part(ctx, "pod", s.stopAgent, s.injectIntoPod))
}

func (s *suite) forbidBPF() error {
	s.withoutBPF = true
	return kerneltest.BlockSyscalls(unix.SYS_BPF, unix.SYS_BPF)
}

func (s *suite) startAgent(ctx context.Context) error {
	if s.Agent.Process != nil {
		return nil
	}
	return inOrder(ctx, s.Agent.Start, s.discover)
}

func (s *suite) stopAgent(context.Context) error {
	if s.Agent.Process != nil {
		s.Agent.Kill()
		s.Agent.Process = nil
	}
	return nil
}

// checkBaseline shows what the node supports, and requires what the oldest supported kernel does.
func (s *suite) checkBaseline(ctx context.Context) error {
	report, _ := s.Agent.Ctl(ctx, "doctor") // fails if a capability is missing
	s.Logf("$ mooringctl doctor\n%s", report)
	all, err := s.capabilities(ctx)
	s.check("statements are monitored", all["statements-fentry"].GetOk() || all["statements-tracepoint"].GetOk())
	for _, name := range []string{"pin", "resize", "net-loss", "net-delay", "file-denied", "clock-skew", "connection-outcomes"} {
		s.check("capability "+name, all[name].GetOk())
	}
	return err
}

// checkFallbacks also proves that the agent has chosen the programs for Linux 4.19.
func (s *suite) checkFallbacks(ctx context.Context) error {
	all, err := s.capabilities(ctx)
	for name, missing := range map[string]string{
		"container-files": "openat2 is", "process-kill": "pidfd_open is", "io-error": "BTF", "file-denied": "fanotify",
		"net-payload": "cannot run statement faults", "statements-tracepoint": "system call mode",
	} {
		s.check(name+" names what is missing", strings.Contains(all[name].GetDetail(), missing))
	}
	return err
}

// killServer also checks that a load ends with its target.
func (s *suite) killServer(ctx context.Context) error {
	_, err := s.client.Apply(ctx, s.request("last-load", bed.NewFault("cpu-burn", "percent=20"), 10*time.Minute))
	if err := errors.Join(err, s.start(ctx, bed.NewFault("process-kill", "signal=QUIT"))); err != nil {
		return err
	}
	return await(ctx, "the server and the load to exit", func() bool { return !s.Orders.Alive() && !loadRuns() })
}

// startPod runs Redis as PID 1 of a container, and starts the agent for Kubernetes.
func (s *suite) startPod(ctx context.Context, pod bed.Pod) error {
	_, err := s.NewNode(pod)
	if err != nil {
		return err
	}

	const netns = "--net=/run/netns/orders"
	sandbox := exec.Command("nsenter", netns, "sleep", "inf")
	server := exec.Command("nsenter", netns, "redis-server", "--dir", "/scratch/orders")
	server.SysProcAttr = &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWPID}
	if err := errors.Join(
		bed.WriteControls(pod.Dir(""), map[string]string{"memory.limit_in_bytes": "128M"}),
		kerneltest.StartInCgroup(pod.Dir("sidecar"), sandbox), kerneltest.StartInCgroup(pod.Dir("main"), server), s.Agent.Start(ctx),
	); err != nil {
		return err
	}

	policy := &agentpb.Policy{Digest: "1", Instances: []*agentpb.Declared{pod.Declared("redis")}}
	if _, err := s.client.Apply(ctx, &agentpb.ApplyRequest{Desired: &agentpb.ApplyRequest_Policy{Policy: policy}}); err != nil {
		return err
	}

	s.instance = pod.Namespace + "/" + pod.Name + "/main"
	return s.discover(ctx)
}

func (s *suite) injectIntoPod(ctx context.Context) error {
	pod := bed.Pod{Namespace: "shop", Name: "orders"}
	if err := s.startPod(ctx, pod); err != nil {
		return err
	}

	filled := func() bool { return bed.Float(pod.File("", "memory.usage_in_bytes")) > 50<<20 }
	if err := errors.Join(
		s.inject(ctx, trial{bed.NewFault("memory-load"), filled}), s.start(ctx, bed.NewFault("port-occupied")),
		s.checkRejections(ctx), s.start(ctx, bed.NewFault("container-kill", "accept=damage")),
	); err != nil {
		return err
	}

	return await(ctx, "the load to take the port of the killed container", func() bool {
		return pod.File("main", "cgroup.procs") == "" && shell("ss -N orders -ltn | grep :6379") == nil
	})
}

// checkRejections checks that a dry run rejects each kind whose BPF programs are unavailable, with the reason that its
// capability gives.
func (s *suite) checkRejections(ctx context.Context) error {
	all, err := s.capabilities(ctx)
	needBPF := []string{"net-loss", "net-delay", "io-error", "disk-corruption", "start-denied", "clock-skew"}
	needPayload := []string{"statement-delay", "statement-error", "dns-wrong", "net-corrupt"}
	for _, kind := range chaos.Kinds() {
		if kind.WholeNode() || !slices.Contains(needBPF, kind.Needs) {
			continue
		}

		capability := all[kind.Needs]
		if capability.GetOk() && slices.Contains(needPayload, kind.Name) {
			capability = all["net-payload"]
		}
		if capability.GetOk() && !s.withoutBPF {
			continue
		}

		f := bed.NewFault(kind.Name)
		for _, p := range kind.Params {
			if p.Required || p.Usual || p.Name == "accept" { // so that only the kernel can be the reason
				f.Set = append(f.Set, p.Name+"="+p.Example)
			}
		}

		request := s.request("rejected-"+kind.Name, f, 10*time.Second)
		request.DryRun = true
		_, rejection := s.client.Apply(ctx, request)
		s.Logf("%s: %v", kind.Name, rejection)
		reason := capability.GetDetail()
		s.check(kind.Name+" is rejected with the reason", reason != "" && strings.Contains(fmt.Sprint(rejection), reason))
	}
	return err
}

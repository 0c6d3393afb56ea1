package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

const ordersUnit = `[Service]
Type=notify
User=postgres
ExecStart=/usr/lib/postgresql/15/bin/postgres -D /scratch/orders/data
KillMode=mixed
KillSignal=SIGINT
NetworkNamespacePath=/run/netns/orders
CPUQuota=50%
MemoryMax=384M
`

// installScript follows "Without Kubernetes" in docs/installation.md. The test of block latency needs the state
// directory on a disk.
const installScript = `mkdir /scratch/state /var/lib/mooring
mount --bind /scratch/state /var/lib/mooring
cp "$1/mooring-agent" /usr/local/bin
cp "$2" /etc/systemd/system
mkdir /etc/systemd/system/mooring-agent.service.d
printf '[Service]\nDelegate=cpu cpuset io\n' >/etc/systemd/system/mooring-agent.service.d/override.conf
echo "MOORING_ARGS=$3" >/etc/default/mooring-agent
systemctl enable --now mooring-agent`

func (s *suite) underUnit(ctx context.Context, unit string) error {
	install := func(context.Context) error { return shell(installScript, s.Bin, unit, strings.Join(s.Agent.Args, " ")) }
	err := inOrder(ctx, s.startService, s.prepare, install, s.Agent.AwaitReady, s.discover, s.checkUnrestricted)
	if err == nil {
		err = errors.Join(s.part(ctx, "statements", s.monitor), s.part(ctx, "limits", s.pin, s.resize),
			s.part(ctx, "faults", s.injectWithoutBPF, s.measureData, s.injectIntoService))
	}
	if err != nil {
		log, _ := bed.Output("sh", "-c", "journalctl --output=cat --unit=mooring-agent | grep -v INFO")
		fmt.Println(log)
	}
	return err
}

// startService creates the database and runs it as a systemd service.
func (s *suite) startService(ctx context.Context) error {
	if err := errors.Join(s.MakeVolume(), bed.JoinNetns(ctx, "orders", "veth-orders", 1)); err != nil {
		return err
	}

	server, err := dbserver.StartPostgres(ctx, dbserver.Options{
		Dir: "/scratch/orders/data", Address: "10.77.1.2", Port: 5432, Netns: "/run/netns/orders",
	})
	if err != nil {
		return err
	}

	s.Orders = &bed.Database{Server: server, Name: "orders", CgroupDir: kerneltest.CgroupDir("system.slice/orders.service")}
	return errors.Join(server.Stop(), os.WriteFile("/etc/systemd/system/orders.service", []byte(ordersUnit), 0o644),
		shell("systemctl start orders"))
}

// checkUnrestricted checks that the unit costs the agent no capability.
func (s *suite) checkUnrestricted(ctx context.Context) error {
	all, err := s.capabilities(ctx)
	for name, c := range all {
		if !slices.Contains([]string{"audit", "runtime", "numa-balancing"}, name) && !strings.HasPrefix(name, "node-") {
			s.check("capability "+name, c.GetOk())
		}
		s.Logf("%s: %s", name, c.GetDetail())
	}
	s.check("openat2 is allowed", all["container-files"].GetDetail() == "uses openat2")
	s.check("pidfd_open is allowed", strings.HasPrefix(all["process-kill"].GetDetail(), "uses pidfd"))
	return err
}

func (s *suite) injectIntoService(ctx context.Context) error {
	if _, err := s.Orders.Query(ctx, bed.SpillSQL); err != nil { // creates the directory of SpillPath
		return err
	}
	return s.inject(ctx,
		trial{bed.NewFault("net-delay", "delay=300ms"), func() bool { return s.Orders.Handshake() >= 300*time.Millisecond }},
		trial{bed.NewFault("disk-full", bed.SpillPath), func() bool { _, err := s.Orders.Query(ctx, bed.SpillSQL); return err != nil }},
		trial{bed.NewFault("memory-pressure", "percent=99"), s.changed("memory.high", "")},
		trial{bed.NewFault("service-stop"), func() bool { return shell("systemctl is-active orders") != nil }},
	)
}

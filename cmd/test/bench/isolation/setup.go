package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

const (
	victimAddress = "10.78.0.2"
	sinkAddress   = "10.78.0.1:5001"
	// These are the rates of the link below, and of vmtest's -slow-disk.
	linkBytes = 3_000_000
	diskIOPS  = 300
	diskBytes = 15 << 20
)

var (
	victim = bed.Pod{Namespace: "bank", Name: "orders"}
	// archive is a database, so that a policy can limit its egress.
	archive = bed.Pod{Namespace: "reports", Name: "archive"}
	jobs    = []bed.Pod{{Namespace: "batch", Name: "export"}, {Namespace: "batch", Name: "index"}, {Namespace: "batch", Name: "scan"}}
)

const machineScript = `set -e
	disk=$(findmnt -no SOURCE /scratch)
	umount /scratch
	modprobe dm-mod
	for n in 0 1; do
		dmsetup create --noudevsync volume$n --table "0 1048576 linear $disk $((n * 1048576))"
		mkfs.ext4 -qF -b 4096 -N 4096 -J size=8 -E nodiscard,lazy_itable_init=0 /dev/dm-$n
		mkdir /volume$n
		mount -o noatime /dev/dm-$n /volume$n
	done
	truncate -s 3G /volume1/sparse
	ip netns add node
	ip link add uplink type veth peer name uplink netns node
	ip addr add 10.78.0.1/24 dev uplink
	ip link set uplink up
	ip -n node link add pods up type bridge
	ip -n node link set uplink master pods up
	tc -n node qdisc add dev uplink root tbf rate 24mbit burst 16k latency 50ms
	n=2
	for pod in orders archive; do
		ip netns add $pod
		ip -n node link add name $pod master pods up type veth peer name eth0 netns $pod
		ip -n $pod addr add 10.78.0.$n/24 dev eth0
		ip -n $pod link set eth0 up
		n=3
	done`

// schema has one account per page.
const schema = `CREATE UNLOGGED TABLE accounts (id int PRIMARY KEY, filler char(500)) WITH (fillfactor = 10);
	INSERT INTO accounts SELECT generate_series(0, 8000), ''; CREATE TABLE history (id int); ANALYZE accounts;
	SELECT pg_relation_filepath('accounts')`

func (b *bench) setUp(ctx context.Context) (err error) {
	if _, err := bed.Output("/bin/sh", "-c", machineScript); err != nil {
		return err
	}

	b.node, err = b.NewNode(append(jobs, victim, archive)...)
	if err != nil {
		return err
	}

	if err := errors.Join(
		bed.MountState(), serveSink(),
		bed.WriteControls(victim.Dir("main"), map[string]string{"memory.max": "256M"}),
	); err != nil {
		return err
	}
	started := make(chan error)
	go func() { started <- b.Agent.Start(ctx) }()
	return errors.Join(b.startServers(ctx), <-started)
}

func (b *bench) startServers(ctx context.Context) error {
	server, err := dbserver.StartPostgres(ctx, dbserver.Options{
		Dir: "/volume0/data", Address: victimAddress, Port: 5432, Cgroup: victim.Dir("main"), Netns: "/run/netns/orders",
		Args: []string{"-c", "fsync=on", "-c", "shared_buffers=4MB", "-c", "full_page_writes=off", "-c", "jit=off"},
	})
	if err != nil {
		return err
	}

	b.Logf("PostgreSQL has started")
	b.Orders = &bed.Database{Server: server, Name: victim.Name}
	file, err := server.Query(ctx, schema)
	if err != nil {
		return err
	}

	b.Logf("the table is loaded")
	b.table = server.Dir + "/" + file
	_, err = dbserver.StartRedis(ctx, dbserver.Options{
		Dir: "/volume1/data", Address: "10.78.0.3", Port: 6379, Cgroup: archive.Dir("main"), Netns: "/run/netns/archive",
	})
	return err
}

func serveSink() error {
	l, err := net.Listen("tcp", sinkAddress)
	if err != nil {
		return fmt.Errorf("listen for the neighbor's traffic: %w", err)
	}
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go io.Copy(io.Discard, conn)
		}
	}()
	return nil
}

// remedy is what the agent may do. With the zero value, it only reports.
type remedy struct {
	throttle bool
	protect  []string
	egress   int64
}

func (b *bench) configure(ctx context.Context, r remedy) error {
	limited := archive.Declared("redis")
	limited.Limits = &agentpb.IOLimits{Egress: r.egress}
	return b.node.Configure(ctx, &agentpb.IsolationRules{
		Protect: r.protect, DiskIops: diskIOPS, DiskBandwidth: diskBytes, Throttle: r.throttle,
		ThrottleNamespaces: []string{"batch"}, Grades: map[string]string{victim.Name: "Core"},
	}, victim.Declared("postgresql"), limited)
}

// evict removes a file from the page cache.
func evict(name string) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	return unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)
}

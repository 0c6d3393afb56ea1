package probe

import (
	"errors"
	"fmt"
	"time"

	"github.com/cilium/ebpf/rlimit"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

//go:generate go tool bpf2go -target bpfel -output-stem query_core -type connection -type server -type port_key -type share -type operation_value -type distribution -type query_settings -type prepared_value -type text_key -type text_value -type digest_key -type digest_value -type error_key -type server_rules -type server_traffic -type uprobe_demand -type event_head -type text_event -type record_event -type session_event -type tls_call -type tls_stream -type held_stream -type batch_event -type shape_table -type time_split -type template_value queryCore query_core.bpf.c -- -O2 -g -Wall -Wextra -Werror -Wpadded -Iheaders -I../headers -idirafter /usr/include/x86_64-linux-gnu -idirafter /usr/include/aarch64-linux-gnu
//go:generate go tool bpf2go -target amd64,arm64 -output-stem query_legacy -no-global-types queryLegacy query_legacy.bpf.c -- -O2 -g -Wall -Wextra -Werror -Wpadded -Iheaders -I../headers -idirafter /usr/include/x86_64-linux-gnu -idirafter /usr/include/aarch64-linux-gnu
//go:generate go tool bpf2go -target amd64,arm64 -output-stem query_socket -no-global-types querySocket query_socket.bpf.c -- -O2 -g -Wall -Wextra -Werror -Wpadded -Iheaders -I../headers -idirafter /usr/include/x86_64-linux-gnu -idirafter /usr/include/aarch64-linux-gnu
//go:generate go tool bpf2go -target amd64,arm64 -output-stem query_tls -no-global-types queryTLS query_tls.bpf.c -- -O2 -g -Wall -Wextra -Werror -Wpadded -Iheaders -I../headers -idirafter /usr/include/x86_64-linux-gnu -idirafter /usr/include/aarch64-linux-gnu
//go:generate go tool bpf2go -target bpfel -output-stem query_waits -no-global-types queryWaits query_waits.bpf.c -- -O2 -g -Wall -Wextra -Werror -Wpadded -Iheaders -I../headers -idirafter /usr/include/x86_64-linux-gnu -idirafter /usr/include/aarch64-linux-gnu
//go:generate go tool bpf2go -target amd64,arm64 -output-stem query_outcome -no-global-types -type socket_layout -type socket_copy -type listener_key -type accepted_socket -type ledger -type ending_key queryOutcome query_outcome.bpf.c -- -O2 -g -Wall -Wextra -Werror -Wpadded -Iheaders -I../headers -idirafter /usr/include/x86_64-linux-gnu -idirafter /usr/include/aarch64-linux-gnu

// Mode is how the probe attaches to the kernel.
type Mode string

const (
	// ModeFentry uses fentry and fexit on the kernel's socket functions, so it runs only for socket calls. It
	// needs Linux 5.10 with BTF, or 6.4 on arm64. From Linux 6.3, it reads receives and sends at the socket
	// tracepoints, which cost less.
	ModeFentry Mode = "fentry"
	// ModeTracepoint works without fentry. It uses the socket tracepoints of Linux 6.3 with BTF, or else the
	// tracepoint for system call exit, which slightly slows every system call on the node.
	ModeTracepoint Mode = "tracepoint"
)

// Protocol is the wire protocol of a server. It is never guessed.
type Protocol uint8

// The protocols. Compatible engines, such as MariaDB, openGauss and Valkey, use the same ones.
const (
	ProtocolPostgres Protocol = iota + 1
	ProtocolMySQL
	ProtocolRedis
	ProtocolMongo
)

// reads reports whether the server may use read and write on sockets. System call mode otherwise
// ignores these calls.
func (w *Watched) reads() bool { return w.Protocol != ProtocolPostgres || w.Reads }

// Watched is one server whose statements are timed.
type Watched struct {
	// ID names the server; it is unique in a list.
	ID       string
	Protocol Protocol
	// CgroupID is the cgroup v2 ID (the directory's inode number) of the server's processes. Child cgroups are not
	// included. With 0, PIDs are tracked instead, as on cgroup v1 or in a shared cgroup.
	CgroupID uint64
	// PIDs are the server's current processes, as numbered in the agent's /proc. The kernel tracks later children.
	PIDs []int
	// Ports are the TCP ports on which the server accepts statements. Sockets with other local ports are ignored.
	Ports []uint16
	// Greets is true for a MySQL server whose Ports may include some with another protocol. A new TCP connection is
	// then ignored if the client sends before the server's greeting.
	Greets bool
	// OtherSocket is the name of a Unix socket with another protocol. Its last eight bytes are compared.
	OtherSocket string
	// Reads is true if a server of PostgreSQL's protocol uses read and write on its sockets, as Pgpool-II does.
	Reads bool
	// Slow is the duration from which a statement is recorded. Failed statements are also recorded, unless it is
	// 0.
	Slow time.Duration
	// LargeWrites also records the statements that may have written more than LargeWrite rows.
	LargeWrites bool
	// Audit selects further statements to record. Any class also includes SQL that neither its first keyword nor
	// MapText has classified.
	Audit AuditClass
	// NoText keeps the texts of statements in the kernel: all that have one
	// count under DigestUnsampled.
	NoText bool
	// Polls is true if the server receives while it executes a statement, as TiDB does to detect a disconnect. A
	// receive then does not mean that the statement has finished.
	Polls bool
	// Pooled is true if the server moves statements between threads, as servers written in Go do. The counters of
	// a thread then do not describe a statement, and its time is unattributed.
	Pooled bool
	// TLSText reads statements inside TLS from the server's buffers or, if that fails, with uprobes on its libssl
	// (see TLSCost). Statements.TLSText reports the result.
	TLSText bool
}

// Statements times the statements of database servers in the kernel: from the arrival of a request
// to the return of the last send of its reply.
//
// The kernel classifies a statement by its first keyword and hashes its text. The caller gets each text once
// (ReadEvents) and assigns a digest (MapText), under which the kernel then counts that text. The kernel keeps a
// text only while it is being received, and reads only the user and database of a login.
//
// Read is safe for concurrent use with itself and with Set. The other methods are not.
//
// Nothing is pinned, so the programs and counters end with the process.
type Statements struct {
	registry
	counters
	digestTable
	templateTable
	preparedTable
	sampler
	sweeper
	eventReader
	tlsReader
	outcomeReader

	awake awakeSet
	// sampled is true if Sample was called since the last Set. Set then sets sweepDue, and leaves the
	// connections to the next Sample.
	sampled, sweepDue bool
}

// OpenStatementsFor loads and attaches the programs, which are idle until Set names a server. If the kernel rejects a
// program, the error wraps *ebpf.VerifierError. Nothing is left behind after an error.
//
// Use Verify to check that the programs run. Loading needs CAP_BPF and CAP_PERFMON, or CAP_SYS_ADMIN before Linux
// 5.8, and takes about a second on a slow machine. ModeTracepoint mounts tracefs if necessary.
func OpenStatementsFor(m Mode, c Capacity) (*Statements, error) {
	if c.Instances < 1 || c.Instances > MaxInstances || c.CPUs < 1 {
		return nil, fmt.Errorf("open statement timer: capacity %+v needs 1 to %d instances and a CPU", c, MaxInstances)
	}

	s := newStatements(m, c)
	var open func() error
	switch m {
	case ModeFentry:
		open = s.openFentry
	case ModeTracepoint:
		open = s.openTracepoint
	default:
		return nil, fmt.Errorf("open statement timer: mode %q is not %q or %q", m, ModeFentry, ModeTracepoint)
	}

	if err := rlimit.RemoveMemlock(); err != nil {
		return nil, fmt.Errorf("raise memlock limit: %w", err)
	}
	if err := open(); err != nil {
		return nil, advise(m, errors.Join(fmt.Errorf("open statement timer (%s): %w", m, err), s.Close()))
	}
	return s, nil
}

func newStatements(m Mode, c Capacity) *Statements {
	proc := kernel.ProcFS{Root: "/proc"}
	s := &Statements{registry: registry{
		programs: programs{mode: m, capacity: c, proc: proc, runDelay: countsRunDelay(proc)},
		servers:  map[string]*watchedServer{}, ids: map[uint32]string{},
	}}
	r := &s.registry
	logouts := make(chan Session, maxLogouts)
	s.peers = newPeerFinder(r)
	s.counters = counters{registry: r, retired: map[string]uint64{}}
	s.digestTable = digestTable{registry: r}
	s.preparedTable = preparedTable{registry: r}
	s.templateTable = templateTable{registry: r, readings: map[queryCoreDigestKey]*templateReading{}}
	s.sampler = sampler{registry: r}
	s.sweeper = sweeper{registry: r, closed: logouts}
	s.eventReader = eventReader{registry: r, logouts: logouts}
	s.outcomeReader = outcomeReader{registry: r}
	s.tlsReader = tlsReader{registry: r, tls: tlsText{attached: map[tlsTarget]*tlsProbes{}}}
	return s
}

// Close detaches the programs and discards all counters.
func (s *Statements) Close() error {
	s.overdue.close()
	return errors.Join(s.outcomes.close(), s.tls.close(), s.unload(), s.closeHistograms())
}

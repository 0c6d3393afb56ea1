package probe

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/btf"
	"github.com/cilium/ebpf/link"
	"github.com/cilium/ebpf/rlimit"

	"github.com/mooring-dev/mooring/bpf/internal/kernel"
)

//go:generate go tool bpf2go -target bpfel -output-stem query_core -type connection -type server -type port_key -type operation_key -type operation_value -type distribution -type query_settings -type prepared_value -type text_key -type text_value -type digest_key -type digest_value -type error_key -type server_rules -type server_traffic -type event_head -type text_event -type record_event -type session_event -type tls_call -type batch_event -type shape_table -type time_split queryCore query_core.bpf.c -- -O2 -g -Wall -Wextra -Werror -Wpadded -Iheaders -I../../headers -idirafter /usr/include/x86_64-linux-gnu -idirafter /usr/include/aarch64-linux-gnu
//go:generate go tool bpf2go -target amd64,arm64 -output-stem query_legacy -no-global-types queryLegacy query_legacy.bpf.c -- -O2 -g -Wall -Wextra -Werror -Wpadded -Iheaders -I../../headers -idirafter /usr/include/x86_64-linux-gnu -idirafter /usr/include/aarch64-linux-gnu
//go:generate go tool bpf2go -target amd64,arm64 -output-stem query_syscall -no-global-types querySyscall query_legacy.bpf.c -- -DQUERY_SHAPES -O2 -g -Wall -Wextra -Werror -Wpadded -Iheaders -I../../headers -idirafter /usr/include/x86_64-linux-gnu -idirafter /usr/include/aarch64-linux-gnu
//go:generate go tool bpf2go -target amd64,arm64 -output-stem query_socket -no-global-types querySocket query_socket.bpf.c -- -O2 -g -Wall -Wextra -Werror -Wpadded -Iheaders -I../../headers -idirafter /usr/include/x86_64-linux-gnu -idirafter /usr/include/aarch64-linux-gnu
//go:generate go tool bpf2go -target amd64,arm64 -output-stem query_tls -no-global-types queryTLS query_tls.bpf.c -- -O2 -g -Wall -Wextra -Werror -Wpadded -Iheaders -I../../headers -idirafter /usr/include/x86_64-linux-gnu -idirafter /usr/include/aarch64-linux-gnu
//go:generate go tool bpf2go -target bpfel -output-stem query_waits -no-global-types queryWaits query_waits.bpf.c -- -O2 -g -Wall -Wextra -Werror -Wpadded -Iheaders -I../../headers -idirafter /usr/include/x86_64-linux-gnu -idirafter /usr/include/aarch64-linux-gnu

// Mode is how the probe attaches to the kernel.
type Mode string

const (
	// ModeFentry uses fentry and fexit on the kernel's socket functions, so it runs only for socket calls. It
	// needs Linux 5.10 with BTF, or 6.4 on arm64.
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
	// TLSText reads statements inside TLS with uprobes on the server's libssl. Statements.TLSText reports the
	// result. Each call of SSL_read and SSL_write costs two traps (see TLSCost). For PostgreSQL, that includes
	// calls by other processes that map the same file.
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
	mode  Mode
	coll  *ebpf.Collection
	links []link.Link
	proc  kernel.ProcFS
	// syscalls is true in system call mode.
	syscalls bool
	// loopFree is true if the kernel does not support loops. Each literal then makes a new text.
	loopFree    bool
	waitsUnseen error
	runDelay    bool
	waits       waitProbes
	tls         tlsText
	// samples has the threads that the last call of Running has read. sampling guards it.
	sampling sync.Mutex
	samples  map[uint32]threadCounters
	// silent has the sockets without traffic, by slot and socketName. sampling also guards it.
	silent map[uint32]map[uint64]silentSocket

	mu      sync.RWMutex // guards the following against readers
	servers map[string]*watchedServer
	ids     map[uint32]string // by slot
	slots   uint32            // the last one assigned
	// dropped is true if texts may still refer to a dropped digest.
	dropped bool
	// kept is the number of entries after the last sweep, by map name.
	kept map[string]int
	// events counts the events that ReadEvents has received, by kind.
	events [eventBatch + 1]atomic.Uint64
	// In system call mode, only the sweep detects closed connections. logouts passes them to ReadEvents, and
	// aborted counts those with a request in progress.
	logouts chan Session
	aborted atomic.Uint64
	// lostLogouts counts overflows of logouts. unaudited counts the audit gaps from those and from aborted.
	lostLogouts, unaudited atomic.Uint64
}

// watchedServer is a server that has a slot in the kernel's maps.
type watchedServer struct {
	Watched
	slot uint32
	// digests has the digests for which MapText created a counter. Statements.mu guards it.
	digests map[uint32]bool
	tls     serverTLS
	// abilities are the flags of its rules that describe the node.
	abilities uint32
	// ringShare and connections are its shares of the events and the connections: see tenants.go.
	ringShare, connections uint32
}

func (s *watchedServer) value() queryCoreServer {
	return queryCoreServer{Slot: s.slot, Protocol: uint8(s.Protocol), Reads: uint8(boolean(s.reads()))}
}

// OpenStatements loads and attaches the programs, which are idle until Set names a server. If the kernel rejects a
// program, the error wraps *ebpf.VerifierError. Nothing is left behind after an error.
//
// Use Verify to check that the programs run. Loading needs CAP_BPF and CAP_PERFMON, or CAP_SYS_ADMIN before Linux
// 5.8, and takes about a second on a slow machine. ModeTracepoint mounts tracefs if necessary.
func OpenStatements(m Mode) (*Statements, error) {
	s := newStatements(m)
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
		return nil, errors.Join(fmt.Errorf("open statement timer (%s): %w", m, err), s.Close())
	}
	return s, nil
}

func newStatements(m Mode) *Statements {
	proc := kernel.ProcFS{Root: "/proc"}
	return &Statements{
		mode: m, proc: proc, runDelay: countsRunDelay(proc), servers: map[string]*watchedServer{}, ids: map[uint32]string{},
		logouts: make(chan Session, maxLogouts), tls: tlsText{attached: map[tlsTarget]*tlsProbes{}},
	}
}

// Mode returns how the timer is attached.
func (s *Statements) Mode() Mode { return s.mode }

// Close detaches the programs and discards all counters.
func (s *Statements) Close() error {
	errs := []error{s.waits.close()}
	for _, probes := range s.tls.attached {
		errs = append(errs, probes.close())
	}
	clear(s.tls.attached)
	if s.tls.coll != nil {
		s.tls.coll.Close()
		s.tls.coll = nil
	}
	for _, l := range s.links {
		errs = append(errs, l.Close())
	}
	s.links = nil
	if s.coll != nil {
		s.coll.Close()
		s.coll = nil
	}
	return errors.Join(errs...)
}

func (s *Statements) openFentry() error {
	spec, err := loadQueryCore()
	if err != nil {
		return fmt.Errorf("read core program: %w", err)
	}
	args, err := recvArgs()
	if err != nil {
		return err
	}
	if err := spec.Variables["recv_args"].Set(args); err != nil {
		return fmt.Errorf("set recv_args: %w", err)
	}
	if s.coll, err = newTimerCollection(spec); err != nil {
		return fmt.Errorf("load core program: %w", err)
	}
	return s.attach()
}

// attach attaches the loaded programs. After an error, call Close.
func (s *Statements) attach() error {
	attach := s.attachTracing
	if s.syscalls {
		attach = s.attachTracepoints
	}
	if err := attach(); err != nil {
		return err
	}
	if s.mode == ModeTracepoint {
		s.attachWait()
	}
	return nil
}

// goneProgram has no hook: it is run for connections that were closed unseen.
const goneProgram = "on_gone"

// attachTracing attaches each program to the hook in its section name, except for the kprobe of attachWait.
func (s *Statements) attachTracing() error {
	for name, prog := range s.coll.Programs {
		if name == goneProgram || prog.Type() == ebpf.Kprobe {
			continue
		}
		l, err := link.AttachTracing(link.TracingOptions{Program: prog})
		if err != nil {
			return fmt.Errorf("attach %s: %w", name, kernel.ExplainAttach(err))
		}
		s.links = append(s.links, l)
	}
	return nil
}

// recvArgs returns the number of arguments of the running kernel's tcp_recvmsg (include/net/tcp.h): sk, msg, len,
// flags, then addr_len up to about 6.17, and nonblock before flags up to 5.18.
func recvArgs() (uint8, error) {
	types, err := kernel.Types().Kernel()
	if err != nil {
		return 0, fmt.Errorf("read the kernel's BTF: %w", err)
	}
	var fn *btf.Func
	if err := types.TypeByName("tcp_recvmsg", &fn); err != nil {
		return 0, fmt.Errorf("find tcp_recvmsg in the kernel's BTF: %w", err)
	}
	proto, ok := fn.Type.(*btf.FuncProto)
	if !ok {
		return 0, errors.New("tcp_recvmsg has no prototype in the kernel's BTF")
	}
	n := len(proto.Params)
	if n < 4 || n > 6 {
		return 0, fmt.Errorf("tcp_recvmsg has %d arguments, 4 to 6 are known", n)
	}
	return uint8(n), nil
}

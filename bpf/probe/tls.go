package probe

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"reflect"
	"runtime"
	"slices"
	"time"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/link"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/system/safefile"
	"github.com/mooring-dev/mooring/bpf/kernel"
)

// TLSText describes whether a server's TLS plaintext is read.
type TLSText struct {
	// On is true if it is read, all the time or in time slices.
	On bool
	// Detail is the path of the TLS library, or the reason why it is not read.
	Detail string
	// Method is how it is read, if it is.
	Method TLSMethod
	// NeededBy describes the clients that cannot be read in place, if there are any. If Method is then TLSInPlace,
	// they are unread, and Detail is the reason why there are no uprobes.
	NeededBy string
	// Share is the fraction of time in which the probes are attached while they exceed TLSBudget. It is 0
	// while they are attached all the time.
	Share float64
}

// TLSMethod is a way to read the plaintext of TLS.
type TLSMethod string

// The methods. With both, each connection that can be read in place is.
const (
	TLSInPlace           TLSMethod = "in place"
	TLSUprobes           TLSMethod = "uprobes"
	TLSInPlaceAndUprobes TLSMethod = "in place and uprobes"
)

// TLSPause is a period in which probes were detached to stay within TLSBudget. Until is zero while it lasts.
type TLSPause struct{ Since, Until time.Time }

// serverTLS is the result of a server's request for TLS text.
type serverTLS struct {
	TLSText
	// probes is set if uprobes supply the text.
	probes *tlsProbes
	// inPlace is true if the kernel tries to read it in place, and verified once that has worked.
	inPlace, verified bool
	// held is true if it reads the requests that the server holds.
	held bool
	// library names the OpenSSL that is read in place.
	library string
	need    uprobeNeed
}

// withoutUprobes returns the status of a server for which uprobes, or any way of reading, have failed.
func (t *serverTLS) withoutUprobes(why error) TLSText {
	text := TLSText{Detail: why.Error(), NeededBy: t.NeededBy}
	if t.verified {
		text.On = true
		text.Method = TLSInPlace
	}
	return text
}

// reading reports whether the kernel can rely on the server's probes now.
func (t *serverTLS) reading() bool { return t.probes != nil && t.probes.reading.Load() }

// tlsReader attaches the probes that read TLS plaintext to the servers that request them.
type tlsReader struct {
	*registry
	tls tlsText
}

// tlsText has the programs and probes of a tlsReader.
type tlsText struct {
	// coll is loaded on first use. failed is the error of that attempt, which is not repeated on the same kernel.
	coll   *ebpf.Collection
	spec   *ebpf.CollectionSpec
	failed error
	// trap is the cost of one probe hit, including kernel entry and exit.
	trap time.Duration
	// attached has the probes of each target, including failed ones.
	attached map[tlsTarget]*tlsProbes
	// retired is the cost of the entry programs of previous targets.
	retired tlsUsage
	// budget replaces the default of each new target if it is set.
	budget tlsBudget
	// uprobesOnly skips reading in place.
	uprobesOnly bool
	// skipped is the time that a test has not waited for.
	skipped time.Duration
	files   safefile.Files
	// began is when the current call of Set started to read files.
	began time.Time
}

func (t *tlsText) close() error {
	var errs []error
	for _, probes := range t.attached {
		errs = append(errs, probes.close())
	}
	clear(t.attached)
	if t.coll != nil {
		t.coll.Close()
		t.coll = nil
	}
	return errors.Join(errs...)
}

// tlsTarget is where probes are attached: to a file, in one process or in all that
// have mapped it.
type tlsTarget struct {
	file string // device and inode number, as /proc/PID/maps has them
	pid  int    // 0 for all
}

// TLSText returns whether a server's TLS plaintext is read. The second result is false if that was not requested.
func (tr *tlsReader) TLSText(id string) (TLSText, bool) {
	tr.mu.RLock()
	defer tr.mu.RUnlock()
	server, ok := tr.servers[id]
	if !ok || !server.Watched.TLSText {
		return TLSText{}, false
	}

	text := server.tls.TLSText
	if p := server.tls.probes; p != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.failed != nil {
			return server.tls.withoutUprobes(p.failed), true
		}
		text.Share = p.share
	}
	return text, true
}

// TLSPauses returns the latest pauses of a server's probes, oldest first. They cover at least ten minutes.
func (tr *tlsReader) TLSPauses(id string) []TLSPause {
	tr.mu.RLock()
	defer tr.mu.RUnlock()
	server, ok := tr.servers[id]
	if !ok || server.tls.probes == nil {
		return nil
	}
	p := server.tls.probes
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.pauses)
}

// TLSCost returns the CPU time that the TLS probes have cost all processes: their hits times the measured cost of
// one. The kernel's statistics omit the trap, which is most of it.
func (tr *tlsReader) TLSCost() (time.Duration, error) {
	if tr.tls.coll == nil {
		return 0, nil
	}
	returns, err := countTraps(tr.tls.coll.Maps["tls_traps"])
	entries, entriesErr := tr.tls.entryUsage()
	return time.Duration(returns+entries.traps) * tr.tls.trap, errors.Join(err, entriesErr)
}

// entryUsage returns the cost of the entry programs of all current and previous targets.
func (t *tlsText) entryUsage() (tlsUsage, error) {
	all := tlsUsage{t.retired.traps, maps.Clone(t.retired.runTime)}
	var errs []error
	for _, probes := range t.attached {
		errs = append(errs, all.add(probes.entries))
	}
	return all, errors.Join(errs...)
}

// runTimes adds the run times of the TLS programs to those of Health.
func (t *tlsText) runTimes(all map[string]time.Duration) error {
	entries, err := t.entryUsage()
	maps.Copy(all, entries.runTime)
	return errors.Join(err, kernel.RunTimes(all, tlsProgramPrefix, t.coll))
}

func countTraps(traps *ebpf.Map) (uint64, error) {
	var perCPU []uint64
	if err := traps.Lookup(uint32(0), &perCPU); err != nil {
		return 0, fmt.Errorf("read the hit count of the TLS probes: %w", err)
	}
	return kernel.Sum(perCPU), nil
}

// attachTLS attaches the missing probes of the servers and records the results. It returns the probes that are no
// longer needed. Close them after the rules are written.
func (tr *tlsReader) attachTLS(servers map[string]*watchedServer) (unwanted []*tlsProbes) {
	wanted := map[tlsTarget]bool{}
	tr.tls.began = time.Now()
	for _, server := range servers {
		if !server.Watched.TLSText {
			continue
		}
		target, err := tr.attachServer(server)
		if target != (tlsTarget{}) {
			wanted[target] = true
		}
		if err != nil {
			server.tls.TLSText = server.tls.withoutUprobes(err)
		}
	}

	for target, probes := range tr.tls.attached {
		if !wanted[target] {
			_ = tr.tls.retired.add(probes.entries) // only statistics are lost
			unwanted = append(unwanted, probes)
			delete(tr.tls.attached, target)
		}
	}
	return unwanted
}

// forks reports whether a server starts processes for its connections, as PostgreSQL and Pgpool-II do. Its probes
// must then apply to all processes. Those in one process, such as PgBouncer, cost the others nothing.
func (w *Watched) forks() bool {
	return w.Protocol == ProtocolPostgres && (!w.Reads || len(w.PIDs) > 1)
}

// attachServer attaches to the libssl of one server, if some of its connections cannot be read in place.
func (tr *tlsReader) attachServer(server *watchedServer) (tlsTarget, error) {
	if server.holdsRequests() {
		return tlsTarget{}, tr.readHeld(server)
	}
	if needsUprobes, err := tr.readInPlace(server); !needsUprobes {
		return tlsTarget{}, err
	}
	if tr.syscalls {
		return tlsTarget{}, errNoUprobes
	}

	lib, err := findLibssl(tr.proc, server.PIDs)
	if err != nil {
		return tlsTarget{}, err
	}

	target := tlsTarget{file: lib.file}
	if !server.forks() {
		target.pid = lib.pid
	}

	probes, ok := tr.tls.attached[target]
	if !ok {
		if err := tr.proc.CheckUretprobeSafe(target.pid); err != nil {
			return tlsTarget{}, err
		}
		code, err := tr.tls.open(lib)
		if err != nil {
			return tlsTarget{}, err
		}
		probes = tr.startTLS(code, target.pid)
		tr.tls.attached[target] = probes
	}

	if probes.err != nil {
		return target, probes.err
	}

	t := &server.tls
	t.probes = probes
	t.On = true
	t.Detail = lib.path
	t.Method = TLSUprobes
	if t.verified {
		t.Method = TLSInPlaceAndUprobes
	}
	return target, nil
}

// tlsHook is a function of libssl with the programs for its entry and return.
type tlsHook struct {
	symbol, enter, leave string
	optional             bool
}

func tlsHooks() []tlsHook {
	return []tlsHook{
		{"SSL_read", "on_tls_call", "on_tls_read", false},
		{"SSL_write", "on_tls_call", "on_tls_write", false},
		// Not in OpenSSL before 1.1.1.
		{"SSL_read_ex", "on_tls_call_ex", "on_tls_read", true},
		{"SSL_write_ex", "on_tls_call_ex", "on_tls_write", true},
		{"SSL_free", "on_tls_free", "", false},
	}
}

// loadTLS loads the programs once, and checks that they fire.
func (tr *tlsReader) loadTLS() error {
	t := &tr.tls
	if t.coll != nil || t.failed != nil {
		return t.failed
	}
	t.failed = func() error {
		spec, err := loadQueryTLS()
		if err != nil {
			return fmt.Errorf("read program for TLS: %w", err)
		}
		delete(spec.Programs, overdueProgram)
		delete(spec.Programs, heldOverdueProgram)
		coll, err := tr.loadWithSharedMaps(spec)
		if err != nil {
			return fmt.Errorf("load program for TLS: %w", err)
		}
		t.coll = coll
		t.spec = spec

		t.trap, err = t.try()
		if err != nil {
			coll.Close()
			t.coll = nil
			return fmt.Errorf("test a uprobe on the agent itself: %w", err)
		}

		return nil
	}()
	return t.failed
}

// onTrial is called tryCalls times in each of tryRounds. The shortest round counts, because the others may have
// been interrupted. All rounds take a few milliseconds.
const (
	tryCalls  = 100
	tryRounds = 10
)

// onTrial is there to be probed.
//
//go:noinline
func onTrial(calls *int) { *calls++ }

// try probes a function of this process and returns the cost of a hit. A return probe costs no more.
func (t *tlsText) try() (time.Duration, error) {
	offset, err := kernel.FileOffset(uint64(reflect.ValueOf(onTrial).Pointer()))
	if err != nil {
		return 0, err
	}

	self, err := link.OpenExecutable("/proc/self/exe")
	if err != nil {
		return 0, err
	}

	probe, err := self.Uprobe("", t.coll.Programs["on_tls_trial"], &link.UprobeOptions{Address: offset, PID: os.Getpid()})
	if err != nil {
		return 0, err
	}

	before, err := countTraps(t.coll.Maps["tls_traps"])
	runtime.LockOSThread()
	least := time.Duration(math.MaxInt64)
	calls := 0
	for range tryRounds {
		began := threadTime()
		for range tryCalls {
			onTrial(&calls)
		}
		least = min(least, threadTime()-began)
	}

	runtime.UnlockOSThread()
	after, err2 := countTraps(t.coll.Maps["tls_traps"])
	if err := errors.Join(err, err2, probe.Close()); err != nil {
		return 0, err
	}
	if n := after - before; n != uint64(calls) {
		return 0, fmt.Errorf("of %d test calls, the probe saw %d", calls, n)
	}
	return least / tryCalls, nil
}

// threadTime returns the CPU time of the calling thread.
func threadTime() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t); err != nil {
		panic("clock_gettime of CLOCK_THREAD_CPUTIME_ID: " + err.Error()) // cannot happen
	}
	return time.Duration(t.Nano())
}

package probe

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/link"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

// tlsProgramPrefix precedes the names of the TLS programs in Health.RunTime.
const tlsProgramPrefix = "tls/"

// tlsEntries are a target's own copies of the small programs at the entry of libssl's functions, and their hit count.
// The large programs at the returns are shared.
type tlsEntries struct {
	Call   *ebpf.Program `ebpf:"on_tls_call"`
	CallEx *ebpf.Program `ebpf:"on_tls_call_ex"`
	Free   *ebpf.Program `ebpf:"on_tls_free"`
	Traps  *ebpf.Map     `ebpf:"tls_traps"`
}

func (t *tlsText) loadEntries() (*tlsEntries, error) {
	shared := map[string]*ebpf.Map{}
	for name, m := range t.coll.Maps {
		if name != "tls_traps" && !strings.HasPrefix(name, ".") { // a data section is initialized by each load
			shared[name] = m
		}
	}
	e := new(tlsEntries)
	if err := t.spec.LoadAndAssign(e, &ebpf.CollectionOptions{Cache: kernel.Types(), MapReplacements: shared}); err != nil {
		return nil, fmt.Errorf("load entry programs for TLS: %w", err)
	}
	return e, nil
}

func (e *tlsEntries) programs() map[string]*ebpf.Program {
	return map[string]*ebpf.Program{"on_tls_call": e.Call, "on_tls_call_ex": e.CallEx, "on_tls_free": e.Free}
}

// tlsUsage is what entry programs have cost.
type tlsUsage struct {
	traps   uint64
	runTime map[string]time.Duration
}

// add adds the cost of a target's entry programs, which are nil if they could not be loaded.
func (u *tlsUsage) add(e *tlsEntries) error {
	if e == nil {
		return nil
	}

	traps, err := countTraps(e.Traps)
	u.traps += traps
	if u.runTime == nil {
		u.runTime = map[string]time.Duration{}
	}

	own := map[string]time.Duration{}
	err = errors.Join(err, kernel.RunTimes(own, tlsProgramPrefix, &ebpf.Collection{Programs: e.programs()}))
	for name, d := range own {
		u.runTime[name] += d
	}
	return err
}

// tlsProbes are the probes of one target.
type tlsProbes struct {
	// code stays open, so that each slice probes the file that was checked.
	code    *libraryCode
	pid     int
	entries *tlsEntries
	// err is the error of the first attempt to attach, which is not retried.
	err error

	// links and names belong to the goroutine of sliceTLS, which ends after stop is closed.
	links   []link.Link
	names   keptNames
	stop    chan struct{}
	running sync.WaitGroup
	// reading is true while all probes are attached.
	reading atomic.Bool

	mu     sync.Mutex // guards the rest
	share  float64
	pauses []TLSPause
	// failed is why the latest slice could not begin.
	failed error
}

// startTLS attaches to an open library, which it takes over, and keeps the probes within their budget.
func (tr *tlsReader) startTLS(code *libraryCode, pid int) *tlsProbes {
	p := &tlsProbes{code: code, pid: pid, stop: make(chan struct{})}

	p.err = tr.loadTLS()
	if p.err != nil {
		return p
	}

	p.entries, p.err = tr.tls.loadEntries()
	if p.err != nil {
		return p
	}

	p.err = p.attach(tr.tls.coll)
	if p.err != nil {
		return p
	}

	p.reading.Store(true)
	budget := tr.tls.budget.orDefault()
	p.running.Go(func() { tr.sliceTLS(p, budget) })
	return p
}

// attach attaches all probes or none. The kernel ignores them until a server's rules enable them. Only entries are
// counted, so each is attached before its return and detached after it. The busiest functions come last.
func (p *tlsProbes) attach(returns *ebpf.Collection) error {
	lib, err := link.OpenExecutable(kernel.OwnFile(int(p.code.file.Fd())))
	if err != nil {
		return fmt.Errorf("open libssl: %w", err)
	}

	for _, f := range slices.Backward(tlsHooks()) {
		at, ok := p.code.functions[f.symbol]
		if !ok && f.optional {
			continue
		}
		if !ok {
			return errors.Join(fmt.Errorf("libssl has no function %s", f.symbol), p.detach())
		}

		for _, hook := range []struct {
			program *ebpf.Program
			attach  func(string, *ebpf.Program, *link.UprobeOptions) (link.Link, error)
		}{{p.entries.programs()[f.enter], lib.Uprobe}, {returns.Programs[f.leave], lib.Uretprobe}} {
			if hook.program == nil {
				continue
			}
			l, err := hook.attach(f.symbol, hook.program, &link.UprobeOptions{Address: at, PID: p.pid})
			if err != nil {
				return errors.Join(fmt.Errorf("attach to %s of libssl: %w", f.symbol, err), p.detach())
			}
			p.links = append(p.links, l)
		}
	}
	return nil
}

func (p *tlsProbes) detach() error {
	var errs []error
	for _, l := range slices.Backward(p.links) {
		errs = append(errs, l.Close())
	}
	p.links = nil
	return errors.Join(errs...)
}

func (p *tlsProbes) close() error {
	close(p.stop)
	p.running.Wait()
	err := errors.Join(p.detach(), p.code.file.Close())
	if e := p.entries; e != nil {
		err = errors.Join(err, e.Call.Close(), e.CallEx.Close(), e.Free.Close(), e.Traps.Close())
	}
	return err
}

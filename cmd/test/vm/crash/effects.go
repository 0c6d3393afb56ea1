package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

const (
	// stranger is an address of the host that nothing else uses, for a fault that is for some peers.
	stranger = "10.77.1.3"
	// around is for how long before and after its end a fault is tried half of the time.
	around = 500 * time.Millisecond
	// stallsEvery is how often the suite has orders stand still by a scheduling-delay.
	stallsEvery = 500 * time.Millisecond
	// ahead is how far the suite has the clock of orders be ahead.
	ahead = 2 * time.Minute
	// hanging is the process of orders that the suite has stand still. No client waits for it.
	hanging = "logical replication launcher"
	// calm is for how long no try meets a fault once it is over.
	calm = 500 * time.Millisecond
)

// sign is how one sees whether a fault has an effect: by what the kernel counts or shows, and never
// by what an agent says.
type sign struct {
	chaos.Kind
	was, is string                 // what is shown without the fault and with it, see shown
	counter *kerneltest.HitCounter // once there is one
}

// kindOnThisKernel returns a kind of fault. Without BTF, file-denied is a helper process, as io-hang is.
func kindOnThisKernel(name string) (chaos.Kind, error) {
	k, err := chaos.Find(name)
	if _, noBTF := os.Stat("/sys/kernel/btf/vmlinux"); noBTF != nil && name == "file-denied" {
		k.Family = chaos.Disk
		k.Ending = chaos.LifetimeBound
	}
	return k, err
}

// signs are those of a round that is about to begin.
func (d *suite) signs(round []bed.Fault) ([]*sign, error) {
	var all []*sign
	for _, f := range round {
		k, err := kindOnThisKernel(f.Kind)
		if err != nil {
			return nil, err
		}
		all = append(all, &sign{Kind: k, was: d.shown(f.Kind)})
	}
	return all, nil
}

// shown is what a fault changes that the kernel does not end, "" for others.
func (d *suite) shown(kind string) string {
	switch kind {
	case "disk-delay":
		out, err := exec.Command("dmsetup", "table", bed.Volume).Output()
		return fmt.Sprintf("%s %v", out, err)
	case "process-hang":
		return strconv.FormatBool(hasStopped(d.Orders))
	case "custom-command":
		_, err := os.Lstat(commandsMark)
		return strconv.FormatBool(err == nil)
	}

	if file, ok := guardedFiles()[kind]; ok {
		return d.Orders.File(file)
	}
	return ""
}

// hasStopped says whether a process of a database is stopped by a signal.
func hasStopped(db *bed.Database) bool {
	return slices.ContainsFunc(strings.Fields(db.File("cgroup.procs")), func(pid string) bool {
		stat, _ := os.ReadFile("/proc/" + pid + "/stat") // none, where it has ended
		return strings.Contains(string(stat), ") T ")
	})
}

// met tries a fault once and says whether it has an effect.
func (d *suite) met(s *sign) bool {
	switch {
	case s.Family == chaos.Net:
		return s.counts(kerneltest.Packets, func() { d.disturb(s.Name) })
	case s.Family == chaos.IO:
		return s.counts(kerneltest.Files, func() { _ = askInside(d.Orders, fileWork(s.Name), answerWithin) }) // which may fail by the fault
	case s.Family == chaos.Clock:
		// By the right time this divides by 0.
		return askInside(d.Orders, fmt.Sprintf("SELECT 1 / (clock_timestamp() > to_timestamp(%d))::int", time.Now().Add(ahead/2).Unix()),
			answerWithin) == nil
	case s.Ending == chaos.LifetimeBound:
		return loadRuns()
	case s.Name == "scheduling-delay":
		return d.stalls()
	}
	return s.is != s.was && d.shown(s.Name) == s.is
}

// counts says whether the kernel counts more hits while something is done.
func (s *sign) counts(of kerneltest.HitsOf, do func()) bool {
	if s.counter == nil {
		var err error

		s.counter, err = kerneltest.OpenHitCounter(of)
		if err != nil {
			return false
		}
	}
	before, err := s.counter.Now()
	do()
	after, aerr := s.counter.Now()
	return errors.Join(err, aerr) == nil && after > before
}

// fileWork is a statement for which PostgreSQL does with files what a fault is for.
func fileWork(kind string) string {
	switch kind {
	case "descriptor-exhaustion":
		return "SELECT sum(length(pg_read_file('PG_VERSION'))) FROM generate_series(1, 500)"
	case "disk-corruption": // of a table of template0, which nobody uses
		return "SELECT sum(length(pg_read_binary_file('base/4/1259'))) FROM generate_series(1, 5)"
	}
	return "SET work_mem = '64kB'; SELECT count(*) FROM (SELECT g FROM generate_series(1, 3000) g ORDER BY -g) s"
}

// disturb has orders receive, or send, what a network fault is for.
func (d *suite) disturb(kind string) {
	if d.HostNetwork {
		dialer := &net.Dialer{Timeout: calm, LocalAddr: &net.TCPAddr{IP: net.ParseIP(stranger)}}
		address := net.JoinHostPort(d.Orders.Address, strconv.Itoa(d.Orders.Port))
		if conn, err := dialFrom(context.Background(), d.Orders.Name, dialer, address); err == nil {
			_ = askOn(conn, "SELECT 1", time.Now().Add(calm)) // which may fail by the fault
		}
		return
	}

	switch kind {
	case "net-refuse", "net-reset", "statement-delay", "statement-error":
		_ = ask("tcp", net.JoinHostPort(d.Orders.Address, strconv.Itoa(d.Orders.Port)), "SELECT 1", calm) // which may fail by the fault
		return
	}

	// An answer of a name server will do for all others: a.'s address is 10.0.0.1.
	const answer = "\x00\x01\x81\x80\x00\x01\x00\x01\x00\x00\x00\x00" + "\x01a\x00\x00\x01\x00\x01" +
		"\xc0\x0c\x00\x01\x00\x01\x00\x00\x00\x3c\x00\x04\x0a\x00\x00\x01"
	from := &net.UDPAddr{IP: net.ParseIP(stranger), Port: 53}
	if c, err := net.DialUDP("udp4", from, &net.UDPAddr{IP: net.ParseIP(d.Orders.Address), Port: 9}); err == nil {
		_, _ = c.Write([]byte(answer)) // nobody listens there, and what does not arrive is not counted
		_ = c.Close()
	}
}

// stalls says whether orders is seen standing still in a time in which it would have to.
func (d *suite) stalls() bool {
	for end := time.Now().Add(stallsEvery + around/5); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
		if d.Orders.Frozen() {
			return true
		}
	}
	return false
}

// loadRuns says whether there is a process of Mooring's that uses something up.
func loadRuns() bool {
	lines, _ := filepath.Glob("/proc/[0-9]*/cmdline") // an error is one of the pattern
	for _, name := range lines {
		if b, err := os.ReadFile(name); err == nil && strings.HasPrefix(string(b), "mooring-agent\x00load\x00") {
			return true
		}
	}
	return false
}

// watch tries the faults of a round again and again.
type watch struct {
	stop  context.CancelFunc
	tries sync.WaitGroup

	mu  sync.Mutex
	due time.Time // when they are to be over
	// met is when the last try began that met a fault, by kind, and free when the first one after it
	// had ended.
	met, free map[string]time.Time
}

// span is when a fault was over, counted from when it was to be: after the last try that met it had
// begun, and before the first one that did not had ended.
type span struct{ from, to time.Duration }

// watch begins when all of a round are in force.
func (d *suite) watch(ctx context.Context, signs []*sign, due time.Time) *watch {
	w := &watch{due: due, met: map[string]time.Time{}, free: map[string]time.Time{}}
	ctx, w.stop = context.WithCancel(ctx)
	for _, s := range signs {
		s.is = d.shown(s.Name)
		w.tries.Go(func() {
			defer func() { _ = s.counter.Close() }() // it was only read
			for ctx.Err() == nil {
				begun := time.Now()
				met := d.met(s)
				time.Sleep(w.note(s.Name, begun, time.Now(), met))
			}
		})
	}
	return w
}

// note remembers a try that met its fault, and returns how long to wait for the next one.
func (w *watch) note(kind string, begun, ended time.Time, met bool) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if met {
		w.met[kind] = begun
		delete(w.free, kind)
	} else if w.free[kind].IsZero() {
		w.free[kind] = ended
	}
	if time.Until(w.due).Abs() < around {
		return max(ended.Sub(begun), time.Millisecond)
	}
	return around / 2
}

// expect says that the faults are to be over at another time.
func (w *watch) expect(due time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.due = due
}

// last is when the last try began that met a fault of that kind; zero is never.
func (w *watch) last(kind string) time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.met[kind]
}

// end waits for the tries that are under way.
func (w *watch) end() {
	w.stop()
	w.tries.Wait()
}

// ended says when a fault was over; what ended before it was to be over has a span of 0.
func (w *watch) ended(kind string) span {
	w.mu.Lock()
	defer w.mu.Unlock()
	return span{max(0, w.met[kind].Sub(w.due)), max(0, w.free[kind].Sub(w.due))}
}

package probe

import (
	"errors"
	"time"
)

// keptPauses is how many pauses of a target are remembered.
const keptPauses = 64

// sliceTLS detaches and attaches the probes of a target as its budget requires, until they are closed. It has its own
// goroutine, because a slice can be much shorter than the interval of Set, and attaching waits for the kernel.
func (tr *tlsReader) sliceTLS(p *tlsProbes, budget tlsBudget) {
	account := tlsAccount{tlsBudget: budget}
	var busiest busiestServer
	cost := func() time.Duration {
		entries, err := countTraps(p.entries.Traps)
		if err != nil {
			return account.cost // the next read includes it
		}
		if time.Since(busiest.compared) >= tlsIdlePoll {
			busiest.compare(tr.requestsOf(p), time.Now())
		}
		return busiest.charge(2 * time.Duration(entries) * tr.tls.trap) // each call traps again when it returns
	}
	for {
		account.begin(cost(), time.Now())
		for wait, ok := tlsBusyPoll, true; ok; {
			if !p.sleep(wait) {
				return
			}
			wait, ok = account.poll(cost(), time.Now())
			p.update(func() { p.share = account.share })
		}

		// The pause is recorded first, because detaching can take longer than a tick.
		stopped := time.Now()
		p.update(func() { p.pauses = append(p.pauses[max(0, len(p.pauses)+1-keptPauses):], TLSPause{Since: stopped}) })
		err := tr.pauseTLS(p)
		pause := account.end(cost(), stopped, time.Now())
		p.update(func() {
			p.share = account.share
			p.failed = err
		})
		for {
			if !p.sleep(pause) {
				return
			}
			account.rest(time.Now())
			if err = tr.resumeTLS(p); err == nil {
				break
			}
			p.update(func() { p.failed = err })
		}

		p.update(func() {
			p.failed = nil
			p.pauses[len(p.pauses)-1].Until = time.Now()
		})
	}
}

// sleep returns false if the probes are closed in the meantime.
func (p *tlsProbes) sleep(d time.Duration) bool {
	select {
	case <-p.stop:
		return false
	case <-time.After(d):
		return true
	}
}

func (p *tlsProbes) update(change func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change()
}

// pauseTLS has the kernel time the target's statements as encrypted ones, and then detaches the probes.
func (tr *tlsReader) pauseTLS(p *tlsProbes) error {
	return errors.Join(tr.setReading(p, false), p.detach(), tr.forgetUnseen(tr.serversOf(p), dependsOnUprobes, &p.names))
}

// resumeTLS undoes pauseTLS. After an error the probes are still paused.
func (tr *tlsReader) resumeTLS(p *tlsProbes) error {
	if err := tr.proc.CheckUretprobeSafe(p.pid); err != nil {
		return err
	}
	if err := p.attach(tr.tls.coll); err != nil {
		return err
	}

	err := tr.forgetUnseen(tr.serversOf(p), dependsOnUprobes, &p.names)
	if err == nil {
		err = tr.setReading(p, true)
	}
	if err != nil {
		return errors.Join(err, tr.pauseTLS(p))
	}
	return nil
}

// setReading records in the rules whether the kernel can rely on the probes of a target.
func (tr *tlsReader) setReading(p *tlsProbes, reading bool) error {
	tr.rulesMu.Lock()
	defer tr.rulesMu.Unlock()
	p.reading.Store(reading)
	var errs []error
	for _, server := range tr.serversOf(p) {
		errs = append(errs, tr.putRules(server))
	}
	return errors.Join(errs...)
}

// requestsOf returns the requests so far of each server that shares the probes of a target with others.
func (tr *tlsReader) requestsOf(p *tlsProbes) map[uint32]uint64 {
	servers := tr.serversOf(p)
	requests := map[uint32]uint64{}
	if len(servers) == 1 {
		return nil
	}

	for slot, server := range servers {
		operations, _ := (&counters{registry: tr.registry}).Read(server.ID) // the others are then charged more
		for _, o := range operations {
			requests[slot] += o.Count
		}
	}
	return requests
}

// serversOf returns the servers that use the probes of a target, by slot.
func (tr *tlsReader) serversOf(p *tlsProbes) map[uint32]*watchedServer {
	tr.mu.RLock()
	defer tr.mu.RUnlock()
	servers := map[uint32]*watchedServer{}
	for _, server := range tr.servers {
		if server.tls.probes == p {
			servers[server.slot] = server
		}
	}
	return servers
}

//go:build kernel

package network

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/bpf/kernel"
)

// netRulesEnv passes rules in JSON to the child process of injectAndKill.
const netRulesEnv = "MOORING_TEST_NET_RULES"

func TestNamespaceFaultLease(t *testing.T) {
	pod, u := startVethPod(t)
	n := newNamespaceFaults(t)
	r := pod.rule(change.NetRule{Delay: faultDelay, Ports: u.ports(), Deadline: kernel.BootTime() + time.Hour})
	requireInactive := func() {
		t.Helper()
		hits := hitsOf(t, n, r)
		u.requireDelays(t, 0, 0)
		require.Equal(t, hits, hitsOf(t, n, r))
		require.Contains(t, pod.state(t), "limit 100000 delay 100ms")
	}
	start := kernel.BootTime()
	require.NoError(t, n.Set(r))
	fault := n.active[keyOf(&r)]
	var expiry time.Duration
	require.NoError(t, fault.objs.NetGate.Lookup(gateLease, &expiry))
	require.GreaterOrEqual(t, expiry, start+kernel.Lease)
	require.LessOrEqual(t, expiry, kernel.BootTime()+kernel.Lease)

	require.NoError(t, errors.Join(n.Check(r), n.Set(r)), "the same rule can be set again")
	other := r
	other.Delay++
	require.ErrorIs(t, n.Set(other), kernel.ErrBusy)

	require.NoError(t, n.Renew(0))
	requireInactive()
	require.NoError(t, n.Renew(time.Hour))
	u.requireDelays(t, faultDelay, 0)
	// A renewal does not extend the deadline.
	require.NoError(t, errors.Join(fault.setDeadline(kernel.BootTime()), n.Renew(time.Hour)))
	requireInactive()
	require.NoError(t, n.Remove(r))
	require.Zero(t, hitsOf(t, n, r))
}

func TestNamespaceFaultRemoval(t *testing.T) {
	pod := startLocalPod(t)
	n := newNamespaceFaults(t)
	u := pod.path(t, "", podIP)
	before := pod.state(t)
	delay := pod.rule(change.NetRule{Delay: faultDelay})
	t.Run("Close ends a fault, and the next process replaces it", func(t *testing.T) {
		first := newNamespaceFaults(t)
		inject(t, first, delay)
		require.NoError(t, first.Close())
		require.Contains(t, pod.state(t), "netem")
		u.requireDelays(t, 0, 0)
		inject(t, n, delay)
		u.requireDelays(t, faultDelay, 0)
	})
	t.Run("delayed packets survive the removal by another process", func(t *testing.T) {
		r := inject(t, n, pod.rule(change.NetRule{Delay: 5 * faultDelay, Ports: u.ports()}))
		received := u.received.Load()
		u.burst(t, 20)
		awaitHits(t, n, r, 20) // a packet can wait in the interface's backlog after it is sent
		require.NoError(t, newNamespaceFaults(t).Remove(r))
		u.awaitReceived(t, received+20)
		u.countReplies(t) // the replies were not delayed, and the kernel drops what is sent while it deletes the hook
	})
	t.Run("a partly installed fault is removed", func(t *testing.T) {
		ipBatch(t, pod.name, "link add "+slotOf(&delay).queueName()+" up type ifb")
		require.NoError(t, n.Remove(delay))
		require.Equal(t, before, pod.state(t))
	})
	t.Run("injection and removal lose few packets", func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		total := make(chan int, 1)
		go func() {
			sent := 0
			for ; ctx.Err() == nil; sent++ {
				_, _ = u.client.Write([]byte{0}) // a failure counts as a loss
				time.Sleep(2 * time.Millisecond)
			}
			total <- sent
		}()
		for range 5 {
			r := inject(t, n, pod.rule(change.NetRule{Delay: time.Millisecond}))
			awaitHits(t, n, r, 20)
			require.NoError(t, n.Remove(r))
			u.awaitReceived(t, u.received.Load()+20)
		}

		stop()
		sent := <-total
		lost := sent - u.countReplies(t)
		t.Logf("lost %d of %d datagrams", lost, sent)
		require.Less(t, lost, sent/4)
	})
	require.Equal(t, before, pod.state(t))
}

func TestNamespaceFaultsOnConfiguredInterfaces(t *testing.T) {
	pod, u := startVethPod(t)
	n := newNamespaceFaults(t)
	r := pod.rule(change.NetRule{Delay: faultDelay, Delayed: change.BothDirections, Deadline: kernel.BootTime() + time.Hour})
	pod.tc(t, "qdisc add dev eth0 root handle 1: pfifo limit 500")
	ipBatch(t, pod.name, "link set eth0 txqueuelen 0")
	before := pod.state(t)
	inject(t, n, r)
	u.requireDelays(t, faultDelay, faultDelay)
	require.NoError(t, n.Shut(r))
	u.requireDelays(t, 0, 0)
	require.NoError(t, n.Remove(r))
	require.Equal(t, before, pod.state(t), "the root qdisc of other software stays")

	pod.tc(t, "qdisc add dev eth0 clsact")
	pod.tc(t, "filter add dev eth0 egress pref 1 protocol all matchall action ok")
	foreign := pod.leftovers(t, n)
	drop := pod.rule(change.NetRule{Sent: change.Drop, SentPPM: allPackets, Deadline: r.Deadline})
	require.ErrorContains(t, n.Set(drop), "matchall filter of other software")
	require.Equal(t, foreign, pod.leftovers(t, n))

	ipBatch(t, pod.name, "link set eth0 down")
	require.ErrorContains(t, n.Check(r), "no network interface that is up")
	require.NoError(t, n.Remove(r))
}

func TestNamespaceFaultDeadlinesAfterAKill(t *testing.T) {
	if rules := os.Getenv(netRulesEnv); rules != "" {
		fmt.Println(injectRules(rules))
		time.Sleep(time.Hour)
	}

	pod := startLocalPod(t)
	paths := []*udpPath{pod.path(t, "", podIP), pod.path(t, "", secondPodIP)}
	before := pod.state(t)
	rules := []change.NetRule{
		pod.rule(change.NetRule{Delay: faultDelay, Peers: prefixes(hostIP + "/32")}),
		pod.rule(change.NetRule{Place: 1, Delay: faultDelay, Peers: prefixes(secondHostIP + "/32")}),
	}
	// If the machine is too slow to send a packet before each deadline, the test repeats with later deadlines.
	for lasts, inTime := 3*time.Second, false; !inTime; lasts *= 2 {
		require.Less(t, lasts, time.Minute)
		rules[0].Deadline = kernel.BootTime() + lasts
		rules[1].Deadline = kernel.BootTime() + lasts + lasts/3
		inTime = injectAndKill(t, rules)
		for i, u := range paths {
			inTime = inTime && u.requireDelayUntil(t, rules[i].Deadline) > 0
		}
	}

	require.Contains(t, pod.state(t), "netem")
	next := newNamespaceFaults(t)
	require.NoError(t, errors.Join(next.Remove(rules[0]), next.Remove(rules[1])))
	require.Equal(t, before, pod.state(t))
}

// requireDelayUntil checks that packets are delayed until a deadline and no longer. It returns how many were delayed.
func (u *udpPath) requireDelayUntil(t *testing.T, deadline time.Duration) (delayed int) {
	t.Helper()
	for in, _ := u.legs(t); kernel.BootTime() < deadline; in, _ = u.legs(t) {
		require.GreaterOrEqual(t, in, faultDelay)
		delayed++
	}
	u.requireDelays(t, 0, 0)
	return delayed
}

// injectAndKill sets rules in a child process and kills it. It returns false if a deadline had already passed.
func injectAndKill(t *testing.T, rules []change.NetRule) bool {
	t.Helper()
	text, err := json.Marshal(rules)
	require.NoError(t, err)
	agent := exec.Command("/proc/self/exe", "-test.run=^"+t.Name()+"$")
	agent.Env = append(os.Environ(), netRulesEnv+"="+string(text))
	out, err := agent.StdoutPipe()
	require.NoError(t, errors.Join(err, agent.Start()))
	defer stopProcess(agent)
	result, err := bufio.NewReader(out).ReadString('\n')
	require.NoError(t, err)
	if strings.Contains(result, "has passed") {
		return false
	}

	require.Equal(t, "<nil>\n", result)
	return true
}

// injectRules sets rules with a lease that outlasts their deadlines.
func injectRules(text string) error {
	var rules []change.NetRule
	n := NewNamespaceFaults("/proc")
	err := json.Unmarshal([]byte(text), &rules)
	for _, r := range rules {
		err = errors.Join(err, n.Set(r))
	}
	return errors.Join(err, n.Renew(time.Hour))
}

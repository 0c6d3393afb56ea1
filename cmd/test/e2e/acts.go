package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// act is one part of the story.
type act struct {
	// name is what -acts calls it. One without a name is always played.
	name, title string
	play        func(context.Context) error
	// needs are the acts before it that it goes on from, by name.
	needs []string
	// aside is what takes long, or another node: it is played only where -acts names it.
	aside bool
}

// acts are the story, in order.
func (s *stage) acts() []act {
	if s.from != "" {
		return s.upgradeActs()
	}

	all := []act{
		{title: "the databases are Ready and answer", play: s.databasesAnswer},
		{title: "the state of the node without Mooring is recorded", play: s.recordBaseline},
		{name: "getting-started", title: "the commands of the tutorials run", play: s.followGuide},
		{title: "kubectl mooring install adds optional components, then changes nothing", play: s.install},
		{name: "first-plan", title: "undeclared databases get a login, a plan and an audit", play: s.followFirstPlan, aside: true},
		{title: "policies make the databases instances, each on a NUMA node", play: s.declare},
		{name: "restart", title: "a container that is started again begins in its place", play: s.restartInPlace},
		{title: "what cannot be is said before anything is created", play: s.judge},
		{name: "metrics", title: "Prometheus has the databases' own counts", play: s.compareStatements, needs: []string{"restart"}},
		{
			name:  "less-memory",
			title: "the kubelet takes half its memory from a database with a full page cache",
			play:  s.shrink,
			aside: true,
		},
		{name: "cri", title: "an agent that is no plug-in of the runtime keeps places and limits", play: s.tellByCRI, aside: true},
		{name: "quiet-hours", title: "a database leaves a full NUMA node in a quiet hour", play: s.moveInQuietHour, aside: true},
		{name: "own-cpus", title: "a database with a processor of its own is left to the kubelet", play: s.leaveOwnCPUs, aside: true},
		{name: "many-pins", title: "a policy pins 24 small databases in one pass", play: s.pinMany, aside: true},
		{name: "full-node", title: "a crash-looping pod grows, then takes the rest of a full node", play: s.growOnFullNode, aside: true},
		{name: "readmission", title: "a full node keeps its pods after growth by the agent", play: s.readmitFullNode, aside: true},
		{name: "isolation", title: "a grade's CPU weight reaches systemd, and outlasts a reload", play: s.isolate, aside: true},
		{name: "clock", title: "a replica's clock is ten minutes ahead", play: s.skewClock, aside: true},
		{name: "stays-down", title: "a server that ends stays down while nothing can be started in its pod", play: s.keepDown, aside: true},
		{name: "autoscale", title: "the kubelet grows a loaded cluster, its throttled primary first", play: s.autoscale, aside: true},
		{name: "resize", title: "the cluster is doubled, replicas first", play: s.resize, needs: []string{"metrics"}},
		{name: "networks", title: "network faults cover every interface of one pod, and nothing else", play: s.breakNetworks},
		{name: "files", title: "temporary files of one database fail, and its neighbor's do not", play: s.fillDisk},
		{name: "agent-writer", title: "the agent's limits outlast the kubelet and the container", play: s.bypassKubelet, aside: true},
		{name: "reload", title: "a grown pod keeps its size when systemd reloads and services restart", play: s.keepSize},
		{name: "docker", title: "Docker records sizes and pins", play: s.checkDocker, needs: []string{"reload"}, aside: true},
		{name: "verdicts", title: "verdicts say whether a real client was affected", play: s.checkVerdicts},
		{name: "delay", title: "a replica's network is delayed for 20 s", play: s.delay},
		{name: "statement", title: "one statement of a replica is slow, then its storage hangs", play: s.breakFinely},
		{name: "node", title: "the whole node is isolated", play: s.isolateNode},
		{name: "halt", title: "faults are ended from outside, and by the kill switch", play: s.halt},
		{name: "writes", title: "the primary's writes fail", play: s.breakPrimary, needs: []string{"metrics", "delay"}},
		{name: "operator", title: "what an operator sees, and a stranger does not", play: s.operate},
		{
			name:  "page",
			title: "the web UI shows the databases to authorized users",
			play:  s.lookAtPage,
			needs: []string{"delay"},
		},
		{name: "disk-delay", title: "a logical volume is delayed, and a shared file system is rejected", play: s.delayDisk},
		{name: "upgrade", title: "the agent is upgraded in the middle of an experiment", play: s.upgrade},
		{name: "crash", title: "agent and API server are lost in the middle of two faults", play: s.loseEverything},
		{name: "uninstall", title: "uninstalled, the node is as it was", play: s.uninstall, needs: []string{"delay"}},
	}
	if s.outage > 0 {
		all = slices.Insert(all, len(all)-2, act{title: "the API server is away in the middle of two faults", play: s.loseControl})
	}
	return all
}

// playAll runs cases in order. After a named case has failed, it calls restore, and continues with the cases that do not
// need that one. A case without a name prepares all later ones, so its failure ends the run.
func playAll(acts []act, play func(act) error, restore func() error) error {
	var errs []error
	failed := map[string]bool{}
	for i, a := range acts {
		if j := slices.IndexFunc(a.needs, func(name string) bool { return failed[name] }); j >= 0 {
			failed[a.name] = true
			errs = append(errs, fmt.Errorf("%s: not run, because it needs %q", a.title, a.needs[j]))
			continue
		}

		err := play(a)
		if err == nil {
			continue
		}

		failed[a.name] = true
		errs = append(errs, fmt.Errorf("%s: %w", a.title, err))
		if a.name == "" || i == len(acts)-1 {
			break
		}
		if err := restore(); err != nil {
			errs = append(errs, fmt.Errorf("the later cases did not run: %w", err))
			break
		}
	}
	return errors.Join(errs...)
}

// checks are the acts of the testbed's own check.
func (s *stage) checks() []act {
	return []act{
		{title: "the databases are Ready and answer", play: s.databasesAnswer},
		{title: "every lever works", play: s.leversWork},
	}
}

// choose returns the acts to play: the whole story, or those in a list of names, with what they
// go on from.
func choose(all []act, list string) ([]act, error) {
	if list == "" {
		return slices.DeleteFunc(all, func(a act) bool { return a.aside }), nil
	}

	wanted := map[string]bool{}
	for name := range strings.SplitSeq(list, ",") {
		if name == "" || !slices.ContainsFunc(all, func(a act) bool { return a.name == name }) {
			return nil, fmt.Errorf("-acts: no act is called %q, but %s", name, strings.Join(names(all), ", "))
		}
		wanted[name] = true
	}

	for _, a := range slices.Backward(all) {
		for _, before := range a.needs {
			wanted[before] = wanted[before] || wanted[a.name]
		}
	}
	return slices.DeleteFunc(all, func(a act) bool { return a.name != "" && !wanted[a.name] }), nil
}

// without removes the acts in a list of names. No remaining act may need one of them.
func without(all []act, list string) ([]act, error) {
	for name := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == ',' }) {
		i := slices.IndexFunc(all, func(a act) bool { return a.name == name })
		if i < 0 {
			return nil, fmt.Errorf("-skip: %q is not among the selected acts: %s", name, strings.Join(names(all), ", "))
		}
		if j := slices.IndexFunc(all, func(a act) bool { return slices.Contains(a.needs, name) }); j >= 0 {
			return nil, fmt.Errorf("-skip: act %q needs %q; skip it first", all[j].name, name)
		}
		all = slices.Delete(all, i, i+1)
	}
	return all, nil
}

// selected returns the acts that the command line asks for.
func (s *stage) selected(o options) ([]act, error) {
	if o.profile.Docker && o.acts == "" && o.from == "" {
		o.acts = dockerActs
	}
	chosen, err := choose(s.acts(), o.acts)
	if err != nil {
		return nil, err
	}
	return without(chosen, o.skip)
}

func names(all []act) []string {
	var list []string
	for _, a := range all {
		if a.name != "" {
			list = append(list, a.name)
		}
	}
	return list
}

// plays says whether an act is among those that are played.
func (s *stage) plays(name string) bool {
	return slices.ContainsFunc(s.playing, func(a act) bool { return a.name == name })
}

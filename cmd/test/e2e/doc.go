// Command e2e is the end-to-end test: a whole Kubernetes with one node in a
// virtual machine, real databases in pods, and Mooring at work on them as an
// operator would install it. It runs as root on the machine of a developer:
//
//	bin/e2e            # the whole story, with figures at the end; `make e2e`
//	bin/e2e -profile legacy # on another kind of node; see node/profile.go
//	bin/e2e -acts resize,page # these acts alone; -h lists all
//	bin/e2e -from REV  # instead, an upgrade from the last release at that git revision, and back
//	bin/e2e -profile failover # the failover drills on two nodes; see package failover
//	bin/e2e check      # the testbed alone: does everything the story uses work?
//	bin/e2e up         # bring the cluster up and keep it until Ctrl-C
//	bin/e2e shell      # bash with kubectl and the packaged CLI, for docs/getting-started.md
//	bin/e2e kubectl get pods -A
//	bin/e2e sh 'cat /sys/fs/cgroup/kubepods.slice/cpu.weight'
//	bin/e2e load       # import freshly built images into the running node
//	bin/e2e env        # how to enter the cluster's network namespace
//
// The last five act on the cluster that is up; -run NAME chooses among several.
// The test packages the programs in its own directory like make dist, imports the images
// into the node, and uses the CLI from the tarball. -logs DIR keeps every log.
//
// It is for development and no part of what ships. It changes nothing on the
// machine: everything runs in a network and mount namespace of the run's own,
// below one folder of the cache, and is gone afterwards however the run ends.
//
// The process that the user starts only makes that namespace, passes signals
// on, and tidies up after the one inside, which does the work.
//
// Add a case here only if it needs a kubelet, a runtime, a network plugin or an operator. All others are scenarios.
// Write a method of *stage in a file of its own, and a line in acts.go. A case fails by returning an error, or by a
// figure that misses its goal. After an error, the run aborts all experiments, and continues with the cases that do not
// need the failed one. An error in a case without a name ends the run. Slow cases run only if -acts names them.
//
// No check may fail because the machine is slow:
//   - Wait with s.Eventually, and record speed and memory with s.figures.Noted.
//   - To observe a fault, give it a long duration and abort it afterwards.
//   - Check a deadline with samples taken on the node; see deadline.go.
package main

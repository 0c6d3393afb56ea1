package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/mooring-dev/mooring/cmd/test/e2e/node"
)

// dockerActs are the default acts of the Docker profile: the main jobs, and everything that involves the runtime.
const dockerActs = "metrics,networks,files,docker"

// checkDocker checks that Docker has recorded the size and pin of the grown pod, and keeps them at its next update.
func (s *stage) checkDocker(ctx context.Context) error {
	p, errPod := s.Pod(ctx, "cache-0")
	placed, errPlaced := s.control(ctx, "cache-0", places...)
	if err := errors.Join(errPod, errPlaced); err != nil {
		return err
	}

	const format = "{{with .HostConfig}}{{.CpuQuota}} {{.Memory}} {{.MemorySwap}} {{.CpusetCpus}} {{.CpusetMems}}{{end}}"
	record, err := s.Node.Must(ctx, "docker inspect --format '"+format+"' "+containerOf(p))
	if err != nil {
		return err
	}

	s.say("Docker's record of cache-0: %s", record)
	s.figures.Equal("Docker has the size and the pin", truth(record == "30000 167772160 167772160 "+strings.Join(placed, " ")), "", 1)
	// The kubelet's CPU manager sends such updates.
	if _, err := s.Node.Must(ctx, "docker update --cpuset-cpus "+placed[0]+" "+containerOf(p)); err != nil {
		return err
	}
	if err := s.limitsAre(ctx, "the size survives an update by Docker", "30000 100000", "167772160"); err != nil {
		return err
	}

	return s.Eventually(ctx, "doctor to accept Docker", func(ctx context.Context) error {
		out, err := s.program(ctx, s.ctl(), "doctor", node.Name, "-o", "json")
		for _, name := range []string{"runtime", "runtime-spec", "limits-of-pods", "places-of-pods"} {
			if !regexp.MustCompile(`"` + name + `",\s*"ok":\s*true`).MatchString(out) {
				return errors.Join(err, fmt.Errorf("%s is not available:\n%s", name, out))
			}
		}
		return err
	})
}

package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

func percent(n int) intstr.IntOrString { return intstr.FromString(fmt.Sprintf("%d%%", n)) }

// scrape returns the metrics of a program as text.
func scrape(ctx context.Context, url string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	return rig.Get(ctx, url)
}

// highest is the most memory in bytes that a process ever had resident (proc(5), VmHWM).
func highest(pid int) (float64, error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, fmt.Errorf("read the controller's memory: %w", err)
	}
	return 1024 * sum(strings.ReplaceAll(string(b), "\t", " "), "VmHWM:"), nil
}

// sum adds up the samples of a metric that have all these labels.
func sum(metrics, name string, labels ...string) float64 {
	total := 0.0
next:
	for line := range strings.Lines(metrics) {
		rest, ok := strings.CutPrefix(line, name)
		if !ok || rest == "" || rest[0] != '{' && rest[0] != ' ' {
			continue
		}

		for _, l := range labels {
			if !strings.Contains(rest, l) {
				continue next
			}
		}

		fields := strings.Fields(rest[strings.LastIndexByte(rest, '}')+1:])
		if len(fields) == 0 {
			continue
		}
		if v, err := strconv.ParseFloat(fields[0], 64); err == nil {
			total += v
		}
	}
	return total
}

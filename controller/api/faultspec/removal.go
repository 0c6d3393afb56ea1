package faultspec

import (
	"strconv"
	"time"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// Beyond these, peers take a server for dead. Five seconds is the timeout of Galera and Group Replication, and TCP
// stalls at such a loss.
const (
	maxToleratedDelay = 5 * time.Second
	maxToleratedLoss  = 30
)

// Removes reports whether a fault can take a server out of its shard, by ending it, stopping it or cutting it off.
// Every kind does, unless it is known to only slow the server down or to affect single requests.
func Removes(f *v1alpha1.Fault) bool {
	kind, params := Of(f)
	switch kind {
	case "net-delay", "net-reorder", "disk-delay":
		return longDelay(params)
	case "net-loss", "net-corrupt":
		return percentOf(params["percent"]) > maxToleratedLoss
	case "net-impair":
		return longDelay(params) || percentOf(params["loss"])+percentOf(params["corrupt"]) > maxToleratedLoss
	case "net-duplicate", "net-bandwidth", "statement-delay", "statement-error", "dns-error", "dns-wrong", "dns-delay",
		"scheduling-delay", "cpu-throttle", "cpu-burn", "memory-pressure", "memory-load", "disk-throttle", "clock-skew",
		"table-lock", "query-burst":
		return false
	}
	return true
}

// longDelay and percentOf count a parameter that is absent or "none" as zero.
func longDelay(params map[string]string) bool {
	delay, _ := time.ParseDuration(params["delay"])
	jitter, _ := time.ParseDuration(params["jitter"])
	return delay+jitter > maxToleratedDelay
}

func percentOf(text string) float64 {
	percent, _ := strconv.ParseFloat(text, 64)
	return percent
}

// Command demo shows the agent on two real databases in the virtual machine that "make demo" boots.
// PostgreSQL and MariaDB serve pgbench and sysbench while the agent pins and resizes them, advises an index,
// finds a blocker and injects faults. Every check uses the kernel's files, /metrics or the databases' own counters.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"os"

	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

type demo struct {
	*bed.Bed
	tour *tour
	// pageFile is where the page of the diagnosis is written.
	pageFile string
	// logins is by instance ID. It is empty while statements are counted, because a probe would add its own.
	logins  map[string]login
	blocked blockage
}

// login is an entry of the agent's logins file.
type login struct {
	Username string `json:"username"`
	Password string `json:"password"`
	Plans    bool   `json:"plans"`
}

func (d *demo) writeLogins() error {
	data, err := json.Marshal(d.logins)
	if err != nil {
		return err
	}
	return os.WriteFile(bed.ProbeLogins, data, 0o600)
}

func main() {
	asJSON := flag.Bool("json", false, "also print each check as a JSON line")
	pageFile := flag.String("page", "/tmp/incident.html", "file for the page of the diagnosed incident")
	bed.Main(func(ctx context.Context, b *bed.Bed) int {
		d := &demo{Bed: b, pageFile: *pageFile, logins: map[string]login{}}
		d.tour = &tour{out: os.Stdout, json: *asJSON, steps: d.tourSteps(), checks: &b.Figures}
		return d.finishTour(d.tour.run(ctx))
	})
}

package chaos

import (
	"fmt"
	"path"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
)

func diskCorruption() Kind {
	return Kind{
		Name:        "disk-corruption",
		Help:        "Corrupts one byte in reads from the instance's data files. The files on disk are not changed.",
		Damage:      "A server that does not detect the corruption can write the corrupted data back permanently.",
		Family:      IO,
		Symptom:     WrongResults,
		actions:     []action{alterReads},
		Needs:       "disk-corruption",
		Ending:      SelfExpiring,
		MaxDuration: MaxDuration,
		Params: []Param{
			acceptParam(),
			{Name: "percent", Help: "percentage of reads to corrupt, from 0.0001 to 100", Default: "1", Example: "10"},
			{
				Name:    "path",
				Help:    "file or directory, relative to the data directory; for PostgreSQL, any means base (the tables); other engines require a path",
				Default: anyFile,
				Example: "base/5",
			},
		},
		plan: planDiskCorruption,
	}
}

// tablesDirectory is the directory in which PostgreSQL and compatible engines store checksummed files.
// Transaction status files have no checksums. For all engines, the log is excluded unless the path names
// it: recovery treats a corrupted byte as the end of the log and loses later commits.
const tablesDirectory = "base"

func planDiskCorruption(p *params) build {
	p.choice("accept", damage)
	ppm := p.percent("percent")
	below := p.path("path")
	return func(t Target, deadline time.Duration) ([]change.Change, error) {
		in := t.Instance
		below := below
		if in.DataDir == "" {
			return nil, fmt.Errorf("the data directory of instance %q is unknown, and this fault corrupts only reads of data files: check why discovery did not find the directory", in.ID)
		}
		if t.Pages != nil {
			return nil, fmt.Errorf("instance %q might not detect a corrupted page and could write it back: %w", in.ID, t.Pages)
		}

		postgres := in.Engine.Wire() == state.WirePostgreSQL
		if below == "" {
			if !postgres {
				return nil, fmt.Errorf("instance %q keeps its log in the data directory, so corruption could lose committed transactions: set path to a database directory or a file", in.ID)
			}
			below = tablesDirectory
		}

		// The table directories also contain spilled sorts, which have no checksums. Exclude them,
		// because an index built from one would be permanently corrupt.
		top, _, _ := strings.Cut(below, "/")
		return []change.Change{{Class: change.IO, IO: &change.IORule{
			CgroupID: in.Cgroup.ID,
			Major:    in.DataDevice.Major,
			Minor:    in.DataDevice.Minor,
			Path:     path.Join(in.DataDir, below),
			PID:      in.MainPID,
			Alter:    true,
			Numbered: postgres && (top == tablesDirectory || top == "pg_tblspc"),
			PPM:      ppm,
			Deadline: deadline,
		}}}, nil
	}
}

package numa

import (
	"bufio"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestPlaceScenarios runs the commands of testdata/place/*.txt and compares
// the whole file with what they print, which follows each command indented by
// four spaces. Write the commands and run the test with -update, then read the
// difference. The commands are
//
//	topology NAME       a machine of testdata/topology
//	placed ID ...       an instance that is there
//	reset               forgets the placed instances
//	place ID ...        asks where an instance should live
//	arrive ID ...       asks, and places it there
//	plan N              asks which N instances should move, and moves them
//
// with cpu= memory= uses= huge= (both NODE:MEMORY,...) blue= (NODE:PARTS,...) node= cpus= cores= cluster= role= apart= disk= of the instance and
// explicit= policy= of the question.
func TestPlaceScenarios(t *testing.T) {
	update := flag.Lookup("update").Value.String() == "true"
	files, err := filepath.Glob("testdata/place/*.txt")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, name := range files {
		t.Run(filepath.Base(name), func(t *testing.T) {
			want, err := os.ReadFile(name)
			require.NoError(t, err)
			got := runScenario(t, string(want))
			if update {
				require.NoError(t, os.WriteFile(name, []byte(got), 0o644))
				return
			}
			require.Equal(t, string(want), got)
		})
	}
}

func TestMain(m *testing.M) {
	flag.Bool("update", false, "rewrite the expected output in testdata/place")
	os.Exit(m.Run())
}

func runScenario(t *testing.T, script string) string {
	var (
		out             strings.Builder
		empty, topology *Topology
		placed          []Workload
	)
	lines := bufio.NewScanner(strings.NewReader(script))
	for lines.Scan() {
		line := lines.Text()
		if strings.HasPrefix(line, "    ") {
			continue // what was printed last time
		}

		out.WriteString(line + "\n")
		words := strings.Fields(line)
		if len(words) == 0 || strings.HasPrefix(line, "#") {
			continue
		}

		switch words[0] {
		case "topology":
			empty = fixture(t, words[1])
			topology = empty
		case "reset":
			topology = empty
			placed = nil
		case "placed":
			placed = append(placed, parseRequest(t, topology, words[1:]).Workload)
		case "place", "arrive":
			r := parseRequest(t, topology, words[1:])
			p, err := Place(topology, placed, r)
			for _, l := range describe(p, err) {
				out.WriteString("    " + l + "\n")
			}
			if words[0] == "arrive" && err == nil {
				r.Nodes = NewCPUSet(p.Mems...)
				r.CPUs = p.CPUs
				placed = append(placed, r.Workload)
			}
		case "plan":
			b := Cautious()
			var err error
			b.Moves, err = strconv.Atoi(words[1])
			require.NoError(t, err)
			moves := Plan(topology, placed, b)
			for _, m := range moves {
				fmt.Fprintf(&out, "    %s to node %d, CPUs %s\n    - %s\n    - %s\n", m.ID, m.To, m.CPUs, m.Gain, m.Cost)
			}
			if len(moves) == 0 {
				out.WriteString("    nothing to move\n")
			}
			topology, placed = after(topology, placed, moves...)
		default:
			t.Fatalf("unknown command %q", line)
		}
	}
	return out.String()
}

func describe(p Placement, err error) []string {
	if err != nil {
		return []string{"error: " + err.Error()}
	}
	lines := []string{fmt.Sprintf("node %d, CPUs %s, memory of %v, by %s", p.Node, p.CPUs, p.Mems, p.Policy)}
	for _, r := range p.Reasons {
		lines = append(lines, "- "+r)
	}
	return lines
}

func parseRequest(t *testing.T, topology *Topology, words []string) Request {
	r := Request{Workload: Workload{ID: words[0]}}
	for _, w := range words[1:] {
		var err error
		key, value, _ := strings.Cut(w, "=")
		switch key {
		case "cpu":
			r.CPUMillicores, err = strconv.ParseInt(value, 10, 64)
		case "memory":
			unit := int64(1) << 20
			number, inGiB := strings.CutSuffix(value, "Gi")
			if inGiB {
				unit = gib
			}
			r.MemoryBytes, err = strconv.ParseInt(strings.TrimSuffix(number, "Mi"), 10, 64)
			r.MemoryBytes *= unit
		case "node":
			r.Nodes, err = ParseCPUSet(value)
		case "uses", "huge":
			on := map[int]int64{}
			for one := range strings.SplitSeq(value, ",") {
				node, size, _ := strings.Cut(one, ":")
				id, err := strconv.Atoi(node)
				require.NoError(t, err)
				on[id] = parseRequest(t, topology, []string{"", "memory=" + size}).MemoryBytes
			}
			if key == "uses" {
				r.InUse = on
			} else {
				r.HugePages = on
			}
		case "blue":
			r.Blue = map[int]int64{}
			for one := range strings.SplitSeq(value, ",") {
				var node int
				var parts int64
				_, err = fmt.Sscanf(one, "%d:%d", &node, &parts)
				require.NoError(t, err)
				r.Blue[node] = parts
			}
		case "cpus":
			r.CPUs, err = ParseCPUSet(value)
		case "cores":
			r.Cores = Cores(value)
		case "cluster":
			r.Cluster = value
		case "role":
			r.Role = value
		case "apart":
			r.Apart, err = strconv.ParseBool(value)
		case "disk":
			r.Near = topology.Near(value)
		case "explicit":
			r.Node = new(int)
			*r.Node, err = strconv.Atoi(value)
		case "policy":
			r.Policy = value
		default:
			t.Fatalf("unknown argument %q", w)
		}
		require.NoError(t, err)
	}
	return r
}

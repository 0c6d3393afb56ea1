//go:build scenario

package scenarios

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/lab"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

// TestDistributedGuide runs the sh blocks of the guide as they are written, on the database that it describes.
func TestDistributedGuide(t *testing.T) {
	testbed.Run(t, comparedBed, func(b *testbed.Bed) {
		page, err := os.ReadFile("../../../docs/sharded-database.md")
		require.NoError(t, err)
		blocks, err := lab.ShellBlocks(string(page))
		require.NoError(t, err)
		guide := guideReader{Bed: b, blocks: blocks, dir: t.TempDir()}

		spec := testbed.Spec{CPU: "500m", Args: "--cluster-node-timeout 10000"}
		d := b.RedisCluster("carts", testbed.Layout{Spec: spec, Replicas: 1})
		d.Shards[1][0].Query(`EVAL "for i = 1, 100000 do redis.call('rpush', KEYS[1], 'item') end" 1 {c}cart`)
		for i, tag := range "bca" {
			sendEvery(b, d.Shards[i][0], 20*time.Millisecond, fmt.Sprintf("LREM {%c}cart 1 item%%d", tag))
		}

		guide.run(`carts created`)
		guide.run(`rolebinding.* created`)
		script, err := os.ReadFile(filepath.Join(guide.dir, "login.txt"))
		require.NoError(t, err)
		for _, db := range d.Members() {
			db.Await("^OK", string(script))
		}
		awaitShards(b, "carts", d.Shards)
		guide.run(`carts-4 +carts-1 +(?i:replica)`)
		guide.repeat(`(?s)carts-1 is .* slower than its peers.*LREM`)
		guide.run(`Verified`)
		for _, db := range d.Members() {
			assert.EqualValues(t, 1000, db.Millicores(), db.Name)
		}
		guide.run(`Recovered`)
		guide.repeat(`RTO`)
		d.Shards[1][1].Await("role:master", "INFO replication")
		require.Empty(t, guide.blocks, "the guide has commands that were not run")
	})
}

// guideReader runs the blocks of a page in order, and logs their output.
type guideReader struct {
	*testbed.Bed
	blocks []string
	// dir is the reader's working directory.
	dir string
}

// run requires the next block to succeed with output that matches a pattern.
func (g *guideReader) run(pattern string) {
	g.T.Helper()
	g.finish(g.try(g.T, pattern))
}

// repeat is like run for a block whose result the reader is told to wait for.
func (g *guideReader) repeat(pattern string) {
	g.T.Helper()
	var out string
	g.Eventually(pattern, func(c *assert.CollectT) { out = g.try(c, pattern) })
	g.finish(out)
}

func (g *guideReader) try(t require.TestingT, pattern string) string {
	require.NotEmpty(t, g.blocks, "the guide has no more commands")
	shell := g.API.Command(g.T.Context(), "bash", "-euo", "pipefail", "-c", g.blocks[0])
	shell.Env = append(shell.Env, "PATH="+g.Bin+":"+filepath.Dir(rig.Kubernetes("", "kubectl")))
	shell.Dir = g.dir
	out, err := rig.Run(shell)
	assert.NoError(t, err)
	assert.Regexp(t, pattern, out)
	return out
}

func (g *guideReader) finish(out string) {
	g.T.Logf("$ %s%s", g.blocks[0], out)
	g.blocks = g.blocks[1:]
}

package page

import (
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/bench/reads"
)

func TestTheBenchmarkHasEveryPage(t *testing.T) {
	withoutBraces := strings.NewReplacer("{", "", "}", "")

	timed := map[string]bool{}
	for _, r := range reads.All() {
		if !r.IsPage() {
			continue
		}

		address, err := url.Parse(withoutBraces.Replace(r.Request))
		require.NoError(t, err)

		found, _, ok := match(address)
		assert.True(t, ok, "%s is not a page", r.Request)
		timed[found.pattern] = true
	}

	for _, x := range routes() {
		assert.True(t, timed[x.pattern], "add %s to cmd/test/bench/reads", x.pattern)
	}
}

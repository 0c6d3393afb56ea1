//go:build scenario

package scenarios

import (
	"testing"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

func TestMain(m *testing.M) { testbed.Main(m) }

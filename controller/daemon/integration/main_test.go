package integration

import (
	"runtime/debug"
	"testing"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // these tests mostly encode and decode objects, which leaves much garbage
	m.Run()
}

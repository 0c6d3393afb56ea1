package change

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestFileRulesDoNotOverlap has pairs of rules of one cgroup.
func TestFileRulesDoNotOverlap(t *testing.T) {
	for name, tt := range map[string]struct {
		a, b IORule
		meet bool
	}{
		"the same of all files":         {IORule{Read: true, Write: true}, IORule{Write: true, Create: true}, true},
		"reads and writes":              {IORule{Read: true}, IORule{Write: true}, false},
		"all files and a folder":        {IORule{Write: true}, IORule{Write: true, Path: "/data/log"}, false},
		"a folder and a file in it":     {IORule{Write: true, Path: "/data/log"}, IORule{Write: true, Path: "/data/log/1"}, true},
		"a folder and one named alike":  {IORule{Write: true, Path: "/data/log"}, IORule{Write: true, Path: "/data/log1"}, false},
		"two operations on one folder":  {IORule{Open: true, Path: "/data"}, IORule{Delete: true, Path: "/data"}, false},
		"new descriptors, by two rules": {IORule{Descriptors: true}, IORule{Descriptors: true}, true},
	} {
		t.Run(name, func(t *testing.T) {
			a := Change{Class: IO, IO: &tt.a}
			b := Change{Class: IO, IO: &tt.b}
			require.Equal(t, tt.meet, a.Meets(b))
			require.Equal(t, tt.meet, b.Meets(a))
		})
	}
}

func TestFreeSlotIsFound(t *testing.T) {
	files := func(path string) Change { return Change{Class: IO, IO: &IORule{CgroupID: 1, Path: path}} }
	var held []Change
	for n := range Places {
		all := files("")
		some := files("/data")
		require.True(t, all.FindPlace(held))
		require.True(t, some.FindPlace(held))
		require.Equal(t, []int{n, Places + n}, []int{some.IO.Place, all.IO.Place}, "what is for a path is asked first")
		held = append(held, all, some)
	}

	none := files("")
	elsewhere := Change{Class: IO, IO: &IORule{CgroupID: 2}}
	require.False(t, none.FindPlace(held))
	require.True(t, elsewhere.FindPlace(held))
	limit := Change{Class: File, File: &FileChange{Path: "/cpu.max"}}
	require.True(t, limit.FindPlace(append(held, limit)), "it has none")
}

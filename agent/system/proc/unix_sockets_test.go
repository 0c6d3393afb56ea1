package proc

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const unixTable = `Num       RefCount Protocol Flags    Type St Inode Path
0000000000000000: 00000002 00000000 00010000 0001 01 20001 /run/postgresql/.s.PGSQL.5432
0000000000000000: 00000003 00000000 00000000 0001 03 20002 /run/postgresql/.s.PGSQL.5432
0000000000000000: 00000002 00000000 00010000 0001 01 20003 @abstract
0000000000000000: 00000002 00000000 00000000 0002 01 20004
0000000000000000: 00000002 00000000 00010000 0001 01 20005 /run/a b/with
line break
`

func TestListeningUnixSocketsAreRead(t *testing.T) {
	got, err := parseUnixTable(strings.NewReader(unixTable))
	require.NoError(t, err)

	require.Equal(t, []UnixSocket{
		{Inode: 20001, Path: "/run/postgresql/.s.PGSQL.5432", Stream: true, Listening: true},
		{Inode: 20002, Path: "/run/postgresql/.s.PGSQL.5432", Stream: true, Connected: true},
		{Inode: 20003, Path: "@abstract", Stream: true, Listening: true},
		{Inode: 20004},
		{Inode: 20005, Path: "/run/a b/with", Stream: true, Listening: true},
	}, got)
}

func FuzzUnixTable(f *testing.F) {
	f.Add(unixTable)
	f.Fuzz(func(t *testing.T, text string) {
		sockets, _ := parseUnixTable(strings.NewReader(text)) // a line can be too long
		require.LessOrEqual(t, len(sockets), strings.Count(text, "\n")+1)

		for _, socket := range sockets {
			require.Contains(t, text, socket.Path)
		}
	})
}

package kernel

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFieldOffset(t *testing.T) {
	const format = `name: sched_process_fork
ID: 366
format:
	field:int common_pid;	offset:4;	size:4;	signed:1;

	field:__data_loc char[] parent_comm;	offset:8;	size:4;	signed:0;
	field:pid_t parent_pid;	offset:12;	size:4;	signed:1;
	field:pid_t child_pid;	offset:20;	size:4;	signed:1;

print fmt: "comm=%s pid=%d child_comm=%s child_pid=%d", __get_str(parent_comm), REC->parent_pid
`
	for _, tt := range []struct {
		name, text, field string
		want              uint32
		err               string
	}{
		{"the field of a recent kernel", format, "child_pid", 20, ""},
		{"the field of an older one", "\tfield:pid_t child_pid;\toffset:44;\tsize:4;\tsigned:1;\n", "child_pid", 44, ""},
		{"a field that is not there", format, "child", 0, "no field child"},
		{"an offset that is no number", "\tfield:pid_t child_pid;\toffset:x;\n", "child_pid", 0, "offset of field"},
		{"an empty file", "", "child_pid", 0, "no field"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got, err := fieldOffset(strings.NewReader(tt.text), tt.field)
			if tt.err != "" {
				require.ErrorContains(t, err, tt.err)
				return
			}
			require.NoError(t, err)
			require.Equal(t, tt.want, got)
		})
	}
}

func FuzzFieldOffset(f *testing.F) {
	f.Add("\tfield:pid_t child_pid;\toffset:44;\tsize:4;\tsigned:1;\n")
	f.Add("field: child_pid;offset:")
	f.Fuzz(func(t *testing.T, text string) {
		if offset, err := fieldOffset(strings.NewReader(text), "child_pid"); err == nil {
			require.Less(t, offset, uint32(1<<16))
		}
	})
}

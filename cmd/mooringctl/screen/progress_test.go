package screen

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestABarStaysBelowWhatIsPrinted(t *testing.T) {
	var b bytes.Buffer
	width := 110
	bar := &Bar{out: &b, columns: func() int { return width }}
	p := Progress{Step: "orders-1 resizing", CPU: 4, CPUUsed: 0.62, Memory: 8 << 30, InUse: 3 << 30, P99: 4200 * time.Microsecond}
	bar.Show(p)
	bar.Show(p) // nothing new
	fmt.Fprintln(bar, "12:00:01  orders-1 has cpu 3200m")
	p.Percent = 42
	p.CPU = 3.2
	p.Step = "orders-1 soak\x1b[2Jing"
	bar.Show(p)
	width = 60
	p.Percent = 99
	bar.Show(p)
	bar.Show(Progress{Percent: 100, Step: "complete"})
	bar.Close()
	// Each drawing on a line of its own.
	golden(t, "progress.txt", strings.ReplaceAll(b.String(), "\r"+eraseLine, "\n|")+"\n")
}

func TestWithoutATerminalThereAreOnlyLines(t *testing.T) {
	var b bytes.Buffer
	bar := NewBar(&b)
	require.False(t, bar.Terminal())
	bar.Show(Progress{Percent: 50, Step: "half"})
	fmt.Fprintln(bar, "a line")
	bar.Close()
	require.Equal(t, "a line\n", b.String())
}

package screen

import (
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"golang.org/x/term"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/resources/profile"
)

// Progress is the state of a long operation, with the instance's current limits and usage. A metric of 0
// means unknown.
type Progress struct {
	Percent int
	// Step describes the current step.
	Step          string
	CPU, CPUUsed  float64 // cores
	Memory, InUse int64   // bytes
	P99           time.Duration
}

// String formats the progress as one line.
func (p Progress) String() string {
	parts := []string{fmt.Sprintf("%3d%%", p.Percent), Clean(p.Step)}
	if p.CPU > 0 {
		parts = append(parts, "cpu "+units.CompactNumber(p.CPUUsed)+" of "+units.CompactNumber(p.CPU))
	}
	if p.Memory > 0 {
		parts = append(parts,
			"memory "+amount(profile.Memory.String(), float64(p.InUse))+" of "+amount(profile.Memory.String(), float64(p.Memory)))
	}
	if p.P99 > 0 {
		parts = append(parts, "p99 "+units.CompactDuration(p.P99))
	}
	return strings.Join(parts, "  ")
}

// barWidth is the width of the bar in columns, without its text.
const barWidth = 20

func (p Progress) bar(columns int) string {
	done := barWidth * min(max(p.Percent, 0), 100) / 100
	return Cut(strings.Repeat("█", done)+strings.Repeat("░", barWidth-done)+" "+p.String(), columns)
}

// Bar keeps a progress bar below the lines that are written to it. If the output is not a terminal, it
// prints only the lines.
type Bar struct {
	out io.Writer
	// columns returns the terminal width, or 0 if the output is not a terminal.
	columns func() int
	shown   string
}

// NewBar returns a Bar that stays hidden until Show is called.
func NewBar(out io.Writer) *Bar {
	b := &Bar{out: out, columns: func() int { return 0 }}
	if f, ok := out.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		b.columns = func() int {
			columns, _ := terminalSize(term.GetSize(int(f.Fd())))
			return columns
		}
	}
	return b
}

// Terminal reports whether the output is a terminal, which the bar requires.
func (b *Bar) Terminal() bool { return b.columns() > 0 }

// Show redraws the bar.
func (b *Bar) Show(p Progress) {
	if columns := b.columns(); columns > 0 {
		b.draw(p.bar(columns - 1))
	}
}

// Write prints whole lines above the bar.
func (b *Bar) Write(lines []byte) (int, error) {
	shown := b.shown
	b.draw("")
	n, err := b.out.Write(lines)
	b.draw(shown)
	return n, err
}

// Close erases the bar.
func (b *Bar) Close() { b.draw("") }

func (b *Bar) draw(line string) {
	if line != b.shown {
		fmt.Fprint(b.out, "\r"+eraseLine+line)
		b.shown = line
	}
}

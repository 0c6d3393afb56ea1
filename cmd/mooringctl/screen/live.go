package screen

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/term"
)

const (
	enterAltScreen = "\x1b[?1049h\x1b[?25l" // switch to the alternate screen and hide the cursor
	leaveAltScreen = "\x1b[?25h\x1b[?1049l"
	cursorHome     = "\x1b[H"
	eraseLine      = "\x1b[K"  // erase to the end of the line
	eraseBelow     = "\x1b[0J" // erase to the end of the screen
)

// unlimitedWidth is the line width when the output is not a terminal.
const unlimitedWidth = 1 << 20

// Live redraws a frame at a fixed interval.
type Live struct {
	Out io.Writer
	// In is the keyboard input. It may be nil.
	In       *os.File
	Interval time.Duration
	Sort     string
	// JSON prints each frame as one line of JSON, also on a terminal.
	JSON bool
	// Next takes a new sample and returns its frame in the given sort order.
	Next func(ctx context.Context, sort string) (Frame, error)
}

// terminal returns Out as a file if frames are drawn on a terminal, and otherwise nil.
func (l *Live) terminal() *os.File {
	f, ok := l.Out.(*os.File)
	if !ok || l.JSON || !term.IsTerminal(int(f.Fd())) {
		return nil
	}
	return f
}

// Run draws frames until ctx is canceled or the user presses q. Without a terminal, it prints the frames
// in sequence.
func (l *Live) Run(ctx context.Context) (err error) {
	tty := l.terminal()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	keys := make(chan byte, 8)
	if tty != nil && l.In != nil && term.IsTerminal(int(l.In.Fd())) {
		old, err := term.MakeRaw(int(l.In.Fd()))
		if err != nil {
			return fmt.Errorf("set terminal: %w", err)
		}
		defer func() { _ = term.Restore(int(l.In.Fd()), old) }()
		go readKeys(l.In, keys, cancel)
	}

	if tty != nil {
		fmt.Fprint(l.Out, enterAltScreen)
		defer fmt.Fprint(l.Out, leaveAltScreen)
	}
	return l.loop(ctx, tty, keys)
}

// readKeys forwards key presses. It calls quit itself, because the loop may be waiting for a sample. A terminal read
// cannot be interrupted, so it can run until the process exits.
func readKeys(in io.Reader, keys chan<- byte, quit func()) {
	one := make([]byte, 1)
	for {
		if n, err := in.Read(one); err != nil || n == 0 {
			return
		}
		if quits(one[0]) {
			quit()
			return
		}
		select {
		case keys <- one[0]:
		default:
		}
	}
}

// quits reports whether a key is q, or Ctrl-C or Ctrl-D, which arrive as keys in raw mode.
func quits(key byte) bool { return key == 'q' || key == 3 || key == 4 }

func (l *Live) loop(ctx context.Context, tty *os.File, keys <-chan byte) error {
	t := time.NewTicker(l.Interval)
	defer t.Stop()
	for {
		f, err := l.Next(ctx, l.Sort)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		if err := l.draw(&f, tty); err != nil {
			return err
		}

		select {
		case <-ctx.Done():
			return nil
		case <-t.C:
		case key := <-keys:
			if !l.press(key) {
				return nil
			}
		}
	}
}

// press handles a key and returns false to quit.
func (l *Live) press(key byte) bool {
	if key == 's' {
		all := Sorts()
		l.Sort = all[(slices.Index(all, l.Sort)+1)%len(all)]
	}
	return !quits(key)
}

// terminalSize returns the terminal size, or 80x24 if it is unknown. A serial console reports 0x0.
func terminalSize(columns, rows int, err error) (int, int) {
	if err != nil || columns <= 0 || rows <= 0 {
		return 80, 24
	}
	return columns, rows
}

func (l *Live) draw(f *Frame, tty *os.File) error {
	if l.JSON {
		return JSONLine(l.Out, f)
	}
	if tty == nil {
		_, err := io.WriteString(l.Out, strings.Join(f.Lines(unlimitedWidth), "\n")+"\n\n")
		return err
	}

	columns, rows := terminalSize(term.GetSize(int(tty.Fd())))
	lines := append(f.Lines(columns), "", Cut("sorted by "+l.Sort+"; s: change sort order, q: quit", columns))
	if len(lines) > rows {
		lines = lines[:max(rows, 0)]
	}

	// In raw mode, each line feed needs an explicit carriage return.
	_, err := io.WriteString(l.Out, cursorHome+strings.Join(lines, eraseLine+"\r\n")+eraseLine+eraseBelow)
	return err
}

// Columns returns the terminal width of out, or the fallback if out is not a terminal.
func Columns(out any, otherwise int) int {
	if f, ok := out.(*os.File); ok {
		if n, _, err := term.GetSize(int(f.Fd())); err == nil && n > 0 {
			return n
		}
	}
	return otherwise
}

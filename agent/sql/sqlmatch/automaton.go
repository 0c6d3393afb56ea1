package sqlmatch

import (
	"encoding/binary"
	"errors"
	"fmt"
	"regexp/syntax"
	"slices"
	"strings"
)

// The layout of an automaton's table. It must match bpf/headers/net_request.h.
const (
	// Width is the number of byte classes. The last class represents the end of the input.
	Width = 128
	// Window is the maximum number of bytes that are examined in a TCP segment.
	Window = 1024

	// Dead, Matched and Start are states, which index the rows. Dead and Matched are final.
	Dead    = 0
	Matched = 1
	Start   = 2

	// Begins flags a transition after which the statement can start.
	Begins = 1 << 15

	end       = Width - 1
	maxStates = 4096
)

// Automaton is a deterministic finite automaton. Rows[state][Classes[b]] is the state after byte b.
type Automaton struct {
	Classes [256]uint8
	Rows    [][Width]uint16
	// Cut is true if the expression is longer than Window, so requests that differ only after the window
	// also match.
	Cut bool
}

// ErrTooLong is returned if an expression needs too many states or byte classes.
var ErrTooLong = errors.New("the statement is too long for the kernel to match: specify its beginning, followed by …")

// Compile builds an automaton from a regular expression that must match the whole input. It uses the
// syntax of package regexp, but code points 0x80 to 0xff match single bytes. The first capture group
// marks the start of the statement.
func Compile(expression string) (*Automaton, error) {
	tree, err := syntax.Parse(expression, syntax.Perl)
	if err != nil {
		return nil, fmt.Errorf("parse: %w", err)
	}

	prog, err := syntax.Compile(tree.Simplify())
	if err != nil {
		return nil, fmt.Errorf("compile: %w", err)
	}

	c := &compiler{prog: prog, numbers: map[string]uint16{}, seen: make([]uint32, len(prog.Inst))}
	if err := c.classify(); err != nil {
		return nil, err
	}
	return c.build()
}

// compiler turns a program of package syntax into an automaton by the subset
// construction: a state is the set of instructions that may read the next byte.
type compiler struct {
	prog    *syntax.Prog
	classes [256]uint8
	samples []byte   // a byte of each class
	reads   [][]bool // by instruction, the classes that it reads

	numbers map[string]uint16
	states  []subset
	seen    []uint32 // for each instruction, the last traversal that visited it
	walk    uint32
	cut     bool
}

type subset struct {
	reading []uint32 // instructions, sorted
	done    bool     // the expression may end here
	depth   int      // length of the shortest input that reaches this state
}

// classify groups the bytes that all instructions treat alike into classes.
func (c *compiler) classify() error {
	var readers []*syntax.Inst
	known := map[string]int{}
	reader := make([]int, len(c.prog.Inst))
	for i := range c.prog.Inst {
		in := &c.prog.Inst[i]
		switch in.Op {
		case syntax.InstRune, syntax.InstRune1, syntax.InstRuneAny, syntax.InstRuneAnyNotNL:
		default:
			continue
		}

		name := fmt.Sprint(in.Op, in.Arg, in.Rune)
		if _, ok := known[name]; !ok {
			known[name] = len(readers)
			readers = append(readers, in)
		}
		reader[i] = known[name]
	}

	numbers := map[string]uint8{}
	signature := make([]byte, len(readers))
	for b := range 256 {
		for i, in := range readers {
			signature[i] = 0
			if in.MatchRune(rune(b)) {
				signature[i] = 1
			}
		}

		class, ok := numbers[string(signature)]
		if !ok {
			if len(numbers) == end {
				return fmt.Errorf("the statement has too many different characters (more than %d byte classes): %w", end, ErrTooLong)
			}
			class = uint8(len(numbers))
			numbers[string(signature)] = class
			c.samples = append(c.samples, byte(b))
		}
		c.classes[b] = class
	}

	byReader := make([][]bool, len(readers))
	for i, in := range readers {
		for _, b := range c.samples {
			byReader[i] = append(byReader[i], in.MatchRune(rune(b)))
		}
	}

	c.reads = make([][]bool, len(c.prog.Inst))
	for i := range reader {
		if len(byReader) > 0 {
			c.reads[i] = byReader[reader[i]]
		}
	}
	return nil
}

// follow adds to s the instructions that are reachable from pc without consuming input. It reports
// whether it passed the start of the first capture group.
func (c *compiler) follow(s *subset, pc uint32) (begins bool, err error) {
	if c.seen[pc] == c.walk {
		return false, nil
	}

	c.seen[pc] = c.walk
	in := &c.prog.Inst[pc]
	switch in.Op {
	case syntax.InstAlt, syntax.InstAltMatch:
		one, err := c.follow(s, in.Out)
		if err != nil {
			return false, err
		}
		other, err := c.follow(s, in.Arg)
		return one || other, err
	case syntax.InstCapture, syntax.InstNop:
		begins, err := c.follow(s, in.Out)
		return begins || in.Op == syntax.InstCapture && in.Arg == 2, err
	case syntax.InstMatch:
		s.done = true
	case syntax.InstFail:
	case syntax.InstEmptyWidth:
		return false, errors.New("the expression contains an anchor or a word boundary")
	default:
		s.reading = append(s.reading, pc)
	}
	return false, nil
}

// number returns the state for a set of instructions, and creates it if necessary. Input beyond the
// window is not examined and needs no states.
func (c *compiler) number(s subset) (uint16, error) {
	if len(s.reading) == 0 && !s.done {
		return Dead, nil
	}

	slices.Sort(s.reading)
	name := make([]byte, 0, 4*len(s.reading)+1)
	for _, pc := range s.reading {
		name = binary.LittleEndian.AppendUint32(name, pc)
	}
	if s.done {
		name = append(name, 1)
	}
	if n, ok := c.numbers[string(name)]; ok {
		return n, nil
	}

	if s.depth == Window {
		c.cut = true
		return Matched, nil
	}
	if len(c.states) == maxStates {
		return 0, ErrTooLong
	}

	n := uint16(len(c.states))
	c.numbers[string(name)] = n
	c.states = append(c.states, s)
	return n, nil
}

func (c *compiler) build() (*Automaton, error) {
	c.walk++
	var first subset
	if _, err := c.follow(&first, uint32(c.prog.Start)); err != nil {
		return nil, err
	}

	c.states = append(make([]subset, Start), first)
	a := &Automaton{Classes: c.classes, Rows: make([][Width]uint16, Start)}
	for n := Start; n < len(c.states); n++ {
		row, err := c.row(c.states[n])
		if err != nil {
			return nil, err
		}
		a.Rows = append(a.Rows, row)
	}

	a.Cut = c.cut
	a.mergeAcceptingStates(len(c.samples))
	return a, nil
}

// row computes a state's transition for each byte class.
func (c *compiler) row(from subset) (row [Width]uint16, err error) {
	for class := range c.samples {
		c.walk++
		next := subset{depth: from.depth + 1}
		begins := false
		for _, pc := range from.reading {
			if !c.reads[pc][class] {
				continue
			}
			b, err := c.follow(&next, c.prog.Inst[pc].Out)
			if err != nil {
				return row, err
			}
			begins = begins || b
		}

		row[class], err = c.number(next)
		if err != nil {
			return row, err
		}

		if begins {
			row[class] |= Begins
		}
	}
	if from.done {
		row[end] = Matched
	}
	return row, nil
}

// mergeAcceptingStates replaces the states that accept any remaining input with Matched, so that matching can stop
// early.
func (a *Automaton) mergeAcceptingStates(classes int) {
	for i := range a.Rows[Matched] {
		a.Rows[Matched][i] = Matched
	}

	settled := map[uint16]bool{}
	for n, row := range a.Rows[Start:] {
		stays := row[end] == Matched
		for _, next := range row[:classes] {
			stays = stays && next == uint16(n+Start)
		}
		settled[uint16(n+Start)] = stays
	}

	for n := range a.Rows[Start:] {
		for i, next := range a.Rows[n+Start][:classes] {
			if settled[next&^Begins] {
				a.Rows[n+Start][i] = Matched | next&Begins
			}
		}
	}
}

// Finds reports whether the automaton matches a statement, given its normalized text. An ellipsis in
// that text can represent anything.
func (a *Automaton) Finds(p Protocol, shown string) bool {
	frame := "\x00\x00\x00\x00\x03"
	end := ""
	if p == PostgreSQL {
		frame = "Q\x00\x00\x00\x00"
		end = "\x00"
	}

	parts := strings.Split(shown, ellipsis)
	if len(parts) == 1 {
		_, ok := a.Match([]byte(frame + shown + end))
		return ok
	}

	_, state := a.walk([]byte(frame + strings.TrimRight(parts[0], " ")))
	states := []uint16{state}
	for _, part := range parts[1:] {
		if part == "" {
			return slices.ContainsFunc(states, func(s uint16) bool { return s != Dead })
		}
		states = a.reachable(states)
		for i := range states {
			states[i] = a.advance(states[i], strings.TrimRight(part, " "))
		}
	}
	return slices.ContainsFunc(states, func(s uint16) bool { return a.Rows[a.advance(s, end)][Width-1] == Matched })
}

// advance returns the state after consuming s.
func (a *Automaton) advance(state uint16, s string) uint16 {
	for _, b := range []byte(s) {
		state = a.Rows[state][a.Classes[b]] &^ Begins
	}
	return state
}

// reachable returns the states to which a part of a normalized text may lead. Such a text
// has no strings and comments, whose states are those that accept a control character.
func (a *Automaton) reachable(from []uint16) []uint16 {
	var all []uint16
	seen := make([]bool, len(a.Rows))
	add := func(s uint16) {
		if !seen[s] && (s == Matched || s != Dead && a.advance(s, "\x01") == Dead) {
			seen[s] = true
			all = append(all, s)
		}
	}
	for _, s := range from {
		add(s)
	}

	for i := 0; i < len(all); i++ {
		for _, class := range a.Classes[' ':] {
			add(a.Rows[all[i]][class] &^ Begins)
		}
	}
	return all
}

// Match runs the automaton over a segment and returns the offset of the statement. A segment longer than
// Window matches if its first Window bytes do.
func (a *Automaton) Match(segment []byte) (at int, ok bool) {
	at, state := a.walk(segment)
	if state <= Matched || len(segment) >= Window {
		return at, state != Dead
	}
	return at, a.Rows[state][end] == Matched
}

// walk returns the state after consuming at most Window bytes of a segment.
func (a *Automaton) walk(segment []byte) (at int, state uint16) {
	state = Start
	for i, b := range segment[:min(len(segment), Window)] {
		next := a.Rows[state][a.Classes[b]]
		if next&Begins != 0 {
			at = i + 1
		}

		state = next &^ Begins
		if state <= Matched {
			break
		}
	}
	return at, state
}

package main

import (
	"errors"
	"fmt"

	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

// part selects every Nth round, so that N shorter runs cover them all. Its zero value selects every round.
type part struct{ number, count int }

func (p *part) set(text string) error {
	_, err := fmt.Sscanf(text, "%d/%d\n", &p.number, &p.count)
	if err != nil || p.number < 1 || p.number > p.count {
		return errors.New("name a part and the number of parts, such as 1/3")
	}
	return nil
}

func (p part) has(index int) bool { return p.count == 0 || index%p.count+1 == p.number }

func (p part) of(rounds [][]bed.Fault) [][]bed.Fault {
	var chosen [][]bed.Fault
	for i, round := range rounds {
		if p.has(i) {
			chosen = append(chosen, round)
		}
	}
	return chosen
}

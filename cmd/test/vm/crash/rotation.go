package main

import (
	"errors"
	"strconv"
)

// rotation gives each round one event instead of all. Successive offsets cover the whole matrix.
// Its zero value selects every trial.
type rotation struct {
	enabled bool
	offset  int
}

func (r *rotation) set(text string) error {
	offset, err := strconv.Atoi(text)
	if err != nil || offset < 0 {
		return errors.New("name a number that is not negative, such as that of the commit")
	}

	*r = rotation{enabled: true, offset: offset}

	return nil
}

// selects reports whether the round with that index meets an event, which is one of events.
func (r rotation) selects(round int, event string, events []string) bool {
	return !r.enabled || events[(round+r.offset)%len(events)] == event
}

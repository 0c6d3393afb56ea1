package change

import (
	"fmt"
	"strconv"
)

// ProcessStop pauses one process.
type ProcessStop struct {
	PID int `json:"pid"`
	// Started is the process's start time, as in SignalSent.
	Started uint64 `json:"started"`
	// Title is the process title, as shown by ps.
	Title string `json:"title"`
}

func (p *ProcessStop) describe() string {
	return fmt.Sprintf("suspend process %d (%s)", p.PID, strconv.QuoteToASCII(p.Title))
}

func (p *ProcessStop) target() string {
	return fmt.Sprintf("process %d (start tick %d)", p.PID, p.Started)
}

func (p *ProcessStop) check() error {
	// PID 1 is the node's init process. PIDs of 0 and below address process groups.
	if p.PID <= 1 || p.Started == 0 {
		return fmt.Errorf("cannot suspend %s", p.target())
	}
	return nil
}

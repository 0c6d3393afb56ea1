package change

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"time"
)

// Operation is a list of changes that is applied and undone as one.
type Operation struct {
	// ID is unique among the node's open operations, including those in the journal.
	ID string `json:"id"`
	// Kind and Instance describe the operation and its target in messages and logs.
	Kind     string `json:"kind"`
	Instance string `json:"instance"`
	// Changes are applied in this order and reverted in the reverse one.
	Changes []Change `json:"changes"`
	// Deadline is the CLOCK_BOOTTIME at which the caller will revert the operation, or 0. The executor
	// does not enforce it.
	Deadline time.Duration `json:"deadline,omitempty"`
	// BootID is the kernel's /proc/sys/kernel/random/boot_id at Apply.
	BootID string `json:"bootId"`
	// InsteadOf lists operations of other executors whose rollback failed and whose targets this
	// operation may take over. On success, the caller must call GiveUp for them before closing this
	// operation's record, because recovery after a crash needs this list.
	InsteadOf []string `json:"insteadOf,omitempty"`
	// Meta is opaque data that the caller stores with the operation.
	Meta json.RawMessage `json:"meta,omitempty"`
}

// Encode serializes the operation for the journal.
func (op *Operation) Encode() ([]byte, error) {
	b, err := json.Marshal(op)
	if err != nil {
		return nil, fmt.Errorf("encode operation %q: %w", op.ID, err)
	}
	return b, nil
}

// Decode parses the output of Encode. It rejects a record that this version could not have applied,
// because manual recovery is safer than a partial rollback.
func Decode(data []byte) (*Operation, error) {
	op := new(Operation)
	if err := json.Unmarshal(data, op); err != nil {
		return nil, fmt.Errorf("decode operation: %w", err)
	}
	if err := op.Validate(); err != nil {
		return nil, fmt.Errorf("decode operation %q: %w", op.ID, err)
	}
	return op, nil
}

// Validate validates the operation's structure.
func (op *Operation) Validate() error {
	if op.ID == "" {
		return errors.New("operation has no ID")
	}
	if op.BootID == "" {
		return errors.New("operation has no boot ID")
	}
	if len(op.Changes) == 0 {
		return errors.New("operation has no changes")
	}

	for i, c := range op.Changes {
		if err := c.check(); err != nil {
			return fmt.Errorf("change %d: %w", i, err)
		}
	}
	return nil
}

// Clone returns a deep copy of op and its encoding. It fails if encoding loses data, for example with
// invalid UTF-8, because such a record would restore an incorrect value.
func (op *Operation) Clone() (*Operation, []byte, error) {
	b, err := op.Encode()
	if err != nil {
		return nil, nil, err
	}

	c, err := Decode(b)
	if err != nil {
		return nil, nil, err
	}
	if c.ID != op.ID || !reflect.DeepEqual(c.Changes, op.Changes) {
		return nil, nil, fmt.Errorf("operation %q cannot be encoded without loss", op.ID)
	}
	return c, b, nil
}

// SurvivesReboot reports whether a change of this class may still need reverting after a reboot. A
// reboot resets cgroups, processes, qdiscs, BPF maps and device-mapper tables, and restarts services.
// However, a command may have changed files, and a wake alarm may still be set. Unknown classes are
// assumed to survive.
func (c Class) SurvivesReboot() bool {
	switch c {
	case File, Freeze, Stall, Net, IO, Clock, Signal, Process, Load, Table, Service:
		return false
	}
	return true
}

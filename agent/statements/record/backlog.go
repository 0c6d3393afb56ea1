package record

// backlog counts the records of each instance in a queue that all instances share.
type backlog struct {
	of    map[string]int
	total int
}

// backlogCapacity returns the queue length that fits every record that backlog.admits accepts with this
// limit.
func backlogCapacity(limit int) int { return 2 * limit }

// admits reports whether an instance may queue another record. It may if it uses fewer slots than are
// free. A single instance can therefore fill half of the queue, and several busy instances converge on
// equal shares.
func (b *backlog) admits(id string, limit int) bool {
	return b.of[id] < backlogCapacity(limit)-b.total
}

func (b *backlog) add(id string) {
	if b.of == nil {
		b.of = map[string]int{}
	}
	b.of[id]++
	b.total++
}

func (b *backlog) remove(id string) {
	b.total--

	b.of[id]--
	if b.of[id] == 0 {
		delete(b.of, id)
	}
}

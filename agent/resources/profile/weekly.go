package profile

// WeeklyCPU returns an instance's p95 CPU usage in each hour of the week, in millicores, or nil with less than a week
// of data. The few unknown hours count as the busiest.
func (b *Book) WeeklyCPU(id string) []uint32 {
	b.mu.Lock()
	defer b.mu.Unlock()
	e := b.entries[id]
	if e == nil || e.cpu.known < WholeWeek {
		return nil
	}

	week := make([]uint32, Hours)
	for i := range week {
		week[i] = uint32(e.cpu.p95)
		if h := e.hour(CPU, i); h.Known() {
			week[i] = uint32(h.P95)
		}
	}
	return week
}

package canary

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// readBack reports, by write number, which writes the current primary has. It first commits one more
// write through the Service as a marker. A server without the marker is a stale replica or a previous
// primary.
func (m *measurement) readBack(ctx context.Context) ([]bool, error) {
	fence := int64(m.ledger.progress().attempts)
	var result []bool
	err := retry(ctx, m.timing.finish, func(ctx context.Context) error {
		o := m.history.overview(m.ledger.now())
		writable := o.writable
		switch {
		case len(writable) > 1:
			return deniedf("%s all accept writes, so it is open whose data remains", strings.Join(writable, ", "))
		case o.undecided:
			return errors.New("after a split brain, an instance does not answer, so it is open whose data remains")
		case len(writable) == 0 && !o.multiPrimary:
			return errors.New("no instance accepts a direct write, so the primary is unknown")
		}

		return m.route.use(ctx, func(s session) error {
			fence++
			if err := s.write(ctx, fence); err != nil {
				return fmt.Errorf("find the primary by a write: %w", err)
			}

			for _, member := range m.route.members() {
				if slices.Contains(writable, member.Pod.Name) {
					direct, err := m.route.connectDirectly(ctx, m.route.directAddress(member.Pod))
					if err != nil {
						return fmt.Errorf("log in to pod %q: %w", member.Pod.Name, err)
					}
					defer direct.close()
					s = direct
				}
			}

			present := make([]bool, fence+1)
			err := s.read(ctx, func(number int64) {
				if number > 0 && number <= fence {
					present[number] = true
				}
			})
			if err != nil {
				return fmt.Errorf("read the writes back: %w", err)
			}

			if !present[fence] {
				return errors.New("the Service does not lead to the instance that is the primary")
			}

			result = present
			return nil
		})
	})
	return result, err
}

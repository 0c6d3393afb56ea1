package discovery

import (
	"context"
	"slices"
)

// Standalone finds servers by their processes alone.
type Standalone struct{ scanner *scanner }

// NewStandalone returns a source that needs nothing but /proc and the cgroup
// file systems. It reads nothing yet.
func NewStandalone(o Options) *Standalone {
	return &Standalone{scanner: newScanner(o)}
}

// Instances scans the node. It returns an error only if the whole scan fails. A server that cannot be
// inspected is omitted and reported in Unresolved.
func (s *Standalone) Instances(ctx context.Context) (Result, error) {
	s.scanner.mu.Lock()
	defer s.scanner.mu.Unlock()
	v, err := s.scanner.scan(ctx)
	if err != nil {
		return Result{}, err
	}

	var out Result
	for _, srv := range v.servers {
		if srv.engine.Traits().Generic {
			continue // without its declaration, its client port is unknown
		}

		in, err := v.instance(srv, false)
		if err != nil {
			if !vanished(err) {
				v.problemf("process %d (%s): %v", srv.pid, srv.executable, err)
			}
			continue
		}

		in.Source = "standalone"
		in.ID = v.ids[srv.pid]
		in.Name = displayName(srv.cgroup.Path) + nameSuffix(srv.engine)
		out.Instances = append(out.Instances, in)
	}

	sortInstances(out.Instances)
	out.UnknownListeners = v.unknownListeners()
	if err := ctx.Err(); err != nil {
		return Result{}, err
	}

	slices.Sort(v.problems)
	out.Unresolved = v.problems
	return out, nil
}

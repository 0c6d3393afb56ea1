package inspect

import (
	"context"
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// pollInterval is the pause between two queries while servers are being read.
const pollInterval = time.Second

// poll sends a query. If that requests a refresh, poll prints the notice and repeats the query until the agents have
// finished. They end a reading after ten minutes.
func poll[T any](ctx context.Context, c *plugin.Client, spec query.AuditRequest, notice string,
	send func(query.AuditRequest) (reply *T, running bool, err error)) (*T, error) {
	wait := spec.Refresh
	for {
		reply, running, err := send(spec)
		if err != nil {
			return nil, err
		}
		if !running || !wait {
			return reply, nil
		}

		if spec.Refresh {
			fmt.Fprintln(c.ErrOut, notice)
		}
		spec.Refresh = false

		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(pollInterval):
		}
	}
}

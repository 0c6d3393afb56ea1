package activeprobe

import (
	"context"
	"time"

	"github.com/mooring-dev/mooring/agent/database/budget"
	"github.com/mooring-dev/mooring/agent/database/reply"
)

// Charged logs in if a budget admits that. The budget then admits each request, and is charged with it.
func Charged(ctx context.Context, b *budget.Budget, login func() (Conn, error)) (Conn, error) {
	release, err := b.Connect(ctx)
	if err != nil {
		return nil, err
	}
	c, err := login()
	if err != nil {
		release()
		return nil, err
	}
	return charged{c, b, release}, nil
}

type charged struct {
	conn    Conn
	budget  *budget.Budget
	release func()
}

func (c charged) Ask(words ...string) (reply.Rows, error) {
	if err := c.budget.Continue(); err != nil {
		return reply.Rows{}, err
	}
	start := time.Now()
	rows, err := c.conn.Ask(words...)
	c.budget.Spend(time.Since(start))
	return rows, err
}

func (c charged) Close() error {
	defer c.release()
	return c.conn.Close()
}

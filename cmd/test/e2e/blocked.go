package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// whileBlocked calls check while the application checkout waits for a row that settlement has locked.
func (s *stage) whileBlocked(ctx context.Context, check func(holder uint32) error) error {
	address, err := s.serverAddress(ctx, "orders-0")
	if err != nil {
		return err
	}

	url := "postgres://postgres@" + address + "/postgres?sslmode=disable&application_name="
	holder, err := pgx.Connect(ctx, url+"settlement")
	if err != nil {
		return err
	}
	defer holder.Close(ctx)
	waiter, err := pgx.Connect(ctx, url+"checkout")
	if err != nil {
		return err
	}
	defer waiter.Close(ctx)
	for _, sql := range []string{
		"CREATE TABLE balances AS SELECT 1 AS id, 100 AS amount, text 'open' AS state",
		"BEGIN", "UPDATE balances SET state = 'confidential' WHERE id = 1",
	} {
		if _, err := holder.Exec(ctx, sql); err != nil {
			return fmt.Errorf("%s: %w", sql, err)
		}
	}

	waited := make(chan error, 1)
	go func() {
		_, err := waiter.Exec(ctx, "UPDATE balances SET amount = amount - 5 WHERE id = 1")
		waited <- err
	}()
	return errors.Join(check(holder.PgConn().PID()), holder.Close(ctx), <-waited)
}

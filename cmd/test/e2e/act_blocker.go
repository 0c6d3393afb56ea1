package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/mooring-dev/mooring/cmd/test/e2e/testbed"
)

// blockedChain matches the backend that holds the lock at the root of a chain, and the waiter below it.
const blockedChain = `(?m)^%d .* settlement .* idle in transaction .*update balances.*\n└ .* checkout `

// findBlocker lets an update wait behind an idle transaction, and looks for it as a user who has only mooring-diagnose.
func (s *stage) findBlocker(ctx context.Context) error {
	if _, err := s.Kubectl(ctx, "create", "rolebinding", "diagnose", "-n", testbed.Namespace,
		"--clusterrole=mooring-diagnose", "--user=dana"); err != nil {
		return err
	}
	return s.whileBlocked(ctx, func(holder uint32) error {
		chain := fmt.Sprintf(blockedChain, holder)
		for _, c := range []struct {
			command string
			want    *regexp.Regexp
		}{
			{"sessions", regexp.MustCompile(chain)},
			{"top --once --interval 2s", regexp.MustCompile(`(?s)RUNNING FOR.*update balances`)},
			{"diagnose", regexp.MustCompile(`on a lock(?s:.*)` + chain)},
		} {
			line := c.command + " -n " + testbed.Namespace + " orders-0"
			var out string
			if err := s.Eventually(ctx, "the lock wait in "+line, func(ctx context.Context) (err error) {
				out, err = s.program(ctx, s.ctl(), strings.Fields(line+" --as dana")...)
				if err == nil && !c.want.MatchString(out) {
					err = fmt.Errorf("the output does not match %s:\n%s", c.want, out)
				}
				return err
			}); err != nil {
				return err
			}
			s.show("kubectl mooring "+line, out)
			s.figures.Equal(c.command+" shows a literal", truth(strings.Contains(out, "confidential")), "", 0)
		}
		out, err := s.plugin(ctx, "sessions", "-n", "default", "--as", "dana")
		rejected := err != nil && strings.Contains(out, "is forbidden") && strings.Contains(out, "mooring-diagnose")
		s.figures.Equal("sessions is rejected in another namespace", truth(rejected), "", 1)
		return nil
	})
}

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

package bed

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// RunClient runs a load program against db to its end.
func (d *Bed) RunClient(ctx context.Context, program string, db *Database, args ...string) (string, error) {
	cmd, err := ClientCommand(ctx, program, db, args...)
	if err != nil {
		return "", err
	}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func ClientCommand(ctx context.Context, program string, db *Database, args ...string) (*exec.Cmd, error) {
	port := strconv.Itoa(db.Port)
	switch program {
	case "pgbench":
		args = append(args, "-h", db.Address, "-p", port, "-U", "postgres", "postgres")
	case "sysbench":
		args = append([]string{
			"--db-driver=mysql", "--mysql-host=" + db.Address, "--mysql-port=" + port, "--mysql-user=root", "--tables=1",
		}, args...)
	}
	return dbserver.Command(ctx, "", "", program, args...)
}

// Load is a program that puts a database under load until it is stopped.
type Load struct {
	Cmd *exec.Cmd
	out strings.Builder
}

// Loads is pgbench on orders and sysbench on ledger at the same time.
type Loads struct{ orders, ledger *Load }

// LoadBoth puts both databases under load for so many seconds.
func (d *Bed) LoadBoth(ctx context.Context, seconds int) (*Loads, error) {
	t := strconv.Itoa(seconds)
	orders, err := StartLoad(ctx, "pgbench", d.Orders, "-n", "-c", "2", "-T", t)
	if err != nil {
		return nil, err
	}
	ledger, err := StartLoad(ctx, "sysbench", d.Ledger, "--threads=2", "--time="+t, "--table-size=2000", "oltp_point_select", "run")
	return &Loads{orders, ledger}, err
}

var (
	pgbenchFailed  = regexp.MustCompile(`number of failed transactions: (\d+)`)
	sysbenchFailed = regexp.MustCompile(`ignored errors: +(\d+)`)
)

// Wait lets both loads finish and returns how many statements and transactions failed.
func (b *Loads) Wait() (failed float64, err error) {
	for l, failures := range map[*Load]*regexp.Regexp{b.orders: pgbenchFailed, b.ledger: sysbenchFailed} {
		out, err := l.Wait()
		if err != nil {
			return 0, err
		}
		m := failures.FindStringSubmatch(out)
		if m == nil {
			return 0, fmt.Errorf("%s printed no count of failures: %s", l.Cmd.Args[0], out)
		}
		failed += Float(m[1])
	}
	return failed, nil
}

// WhileLoaded keeps both databases under load for as long as do runs, and records how many
// statements failed.
func (d *Bed) WhileLoaded(ctx context.Context, activity string, do func() error) error {
	clients, err := d.LoadBoth(ctx, 4)
	if err != nil {
		return err
	}
	var done atomic.Bool
	var failed float64
	var running errgroup.Group
	running.Go(func() error {
		for {
			n, err := clients.Wait()

			failed += n
			if err != nil || done.Load() {
				return err
			}

			clients, err = d.LoadBoth(ctx, 4)
			if err != nil {
				return err
			}
		}
	})
	err = do()
	done.Store(true)
	if err = errors.Join(err, running.Wait()); err != nil {
		return err
	}
	d.Figures.Equal("failed statements during "+activity, failed, "", 0)
	return nil
}

// StartLoad starts a load on db.
func StartLoad(ctx context.Context, program string, db *Database, args ...string) (*Load, error) {
	cmd, err := ClientCommand(ctx, program, db, args...)
	if err != nil {
		return nil, err
	}
	l := &Load{Cmd: cmd}
	cmd.Stdout = &l.out
	cmd.Stderr = &l.out
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start load: %w", err)
	}
	return l, nil
}

// Wait returns what the load printed when it came to its end by itself.
func (l *Load) Wait() (string, error) {
	if err := l.Cmd.Wait(); err != nil {
		return "", fmt.Errorf("load ended: %w: %s", err, l.out.String())
	}
	return l.out.String(), nil
}

func (d *Bed) QueryNumber(ctx context.Context, db *Database, sql string) (float64, error) {
	out, err := db.Query(ctx, sql)
	if err != nil {
		return 0, err
	}
	return strconv.ParseFloat(strings.TrimSpace(out), 64)
}

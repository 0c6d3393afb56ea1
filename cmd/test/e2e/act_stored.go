package main

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
)

// storedCPU is above the limit with which the ledger pod starts.
const storedCPU = "600m"

// storedItem is something that a release stores. The pattern's groups select the parts of the printed text that no
// upgrade may change.
type storedItem struct {
	name    string
	print   func(*storedData, context.Context) (string, error)
	pattern string
}

// printedBy prints an item with kubectl or its plugin.
func printedBy(command string) func(*storedData, context.Context) (string, error) {
	return func(d *storedData, ctx context.Context) (string, error) { return d.inNamespace(ctx, command) }
}

var (
	// The incident must have a duration, but the agent can still correct that shortly after the end.
	storedIncident = storedItem{
		"the incident", printedBy("mooring incidents orders-0"), `(\S+ \S+) +\d\w* +orders-0 +(\w+) +(settlement)`,
	}
	storedStatement = storedItem{
		"the statement in the history", printedBy("mooring top orders-0 --since 3h -o json"), `(update balances set amount[^"]*)`,
	}
	storedSize = storedItem{
		"the stored size", printedBy("get databasepolicy ledger -o jsonpath={.status.sizes[0].cpu['limit','reason']}"),
		"^(" + storedCPU + `) (\w+)$`,
	}
	storedUser = storedItem{
		"the recorded user",
		printedBy(`get chaosschedule idle -o jsonpath={.metadata.annotations.users\.mooring\.dev/created},{.status.requestedBy}`),
		`^(\S+),(\S+)$`,
	}
)

// storedData has the older release store one of each item, and reads them again after an upgrade or a downgrade.
type storedData struct {
	*stage
	values []storedValue
}

// storedValue is what the older release has stored for an item.
type storedValue struct {
	item  storedItem
	value string
}

func (d *storedData) create(ctx context.Context) error {
	steps := []func(context.Context) error{d.createMemberIncident, d.createUser, d.createSize, d.createIncident, d.awaitMemberRemoval}
	items := []storedItem{
		storedUser, storedSize, storedIncident, storedStatement, storedSizeObject, storedFinding, storedProfile, storedMemberIncident,
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}

	for _, item := range items {
		value, err := d.await(ctx, item)
		if err != nil {
			return err
		}
		d.values = append(d.values, storedValue{item, value})
	}
	return nil
}

// createUser repeats its request until the webhook has seen it, because a slow node can miss the timeout.
func (d *storedData) createUser(ctx context.Context) error {
	stamped := storedUser
	stamped.pattern = `^\S+,`
	return d.Eventually(ctx, "the webhook to record a user", func(ctx context.Context) error {
		if _, err := d.inNamespace(ctx, "delete chaosschedule idle --ignore-not-found"); err != nil {
			return err
		}
		if err := d.Apply(ctx, []byte(idleSchedule)); err != nil {
			return err
		}
		_, err := d.read(ctx, stamped)
		return err
	})
}

// createSize deletes the resize afterwards, because a controller would recover a lost size from it.
func (d *storedData) createSize(ctx context.Context) error {
	patch := fmt.Sprintf(`{"spec":{"autoscale":{"mode":"Grow","cpu":{"min":%q,"max":%[1]q}}}}`, storedCPU)
	if err := d.patchPolicy(ctx, "ledger", patch); err != nil {
		return err
	}
	if _, err := d.await(ctx, storedSize); err != nil {
		return err
	}
	_, err := d.inNamespace(ctx, "delete instanceresizes -l mooring.dev/autoscale")
	return err
}

func (d *storedData) createIncident(ctx context.Context) error {
	ongoing := storedIncident
	ongoing.pattern = "(ongoing) .* settlement"
	return d.whileBlocked(ctx, func(uint32) error {
		_, err := d.await(ctx, ongoing)
		return err
	})
}

func (d *storedData) verify(ctx context.Context) error {
	// On any update, the webhook removes the names that it does not recognize.
	_, err := d.inNamespace(ctx, fmt.Sprint("label --overwrite chaosschedule idle verified=", time.Now().Unix()))
	if err != nil {
		return err
	}

	for _, before := range d.values {
		after, err := d.await(ctx, before.item)
		if err != nil {
			return err
		}
		d.figures.Equal(before.item.name+" is unchanged", truth(after == before.value), "", 1)
	}
	return nil
}

func (d *storedData) await(ctx context.Context, item storedItem) (value string, err error) {
	err = d.Eventually(ctx, item.name, func(ctx context.Context) error {
		value, err = d.read(ctx, item)
		if err != nil {
			time.Sleep(time.Second) // polling takes CPU time from the node
		}
		return err
	})
	d.say("%s: %s", item.name, value)
	return value, err
}

func (d *storedData) read(ctx context.Context, item storedItem) (string, error) {
	out, err := item.print(d, ctx)
	if err != nil {
		return "", err
	}
	match := regexp.MustCompile(item.pattern).FindStringSubmatch(out)
	if match == nil {
		return "", fmt.Errorf("the output does not match %s:\n%s", item.pattern, out)
	}
	return strings.Join(match[1:], " "), nil
}

// inNamespace runs kubectl or its plugin in the namespace of the databases.
func (d *storedData) inNamespace(ctx context.Context, command string) (string, error) {
	return d.program(ctx, d.packaged("kubectl"), strings.Fields(command+" -n "+cluster.Namespace)...)
}

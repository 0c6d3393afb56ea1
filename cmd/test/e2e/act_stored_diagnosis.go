package main

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/controller/api/query"
)

var (
	// With another UID, the controller would have lost the object and rebuilt it from the policy's status.
	storedSizeObject = storedItem{
		"the DatabaseSize", printedBy("get databasesize ledger -o jsonpath={.metadata.uid},{.spec.clusters[0].cpu.limit}"),
		`^(\S+),(` + storedCPU + `)$`,
	}
	storedFinding = storedItem{
		"the cause and the advice of the incident", (*storedData).printFinding, `(?m)^settlement: (.+ holds .+; advice: .+)$`,
	}
	storedProfile        = storedItem{"the daily profile", (*storedData).printProfile, `^(\S+\.profile) (\d+) (\S+)`}
	storedMemberIncident = storedItem{
		"the incident of a member",
		printedBy(`get databasepolicy cache -o jsonpath={.status.incidents[?(@.pod=="cache-1")]['kind','since','until']}`),
		`^(member-down) (\S+) (\S+)$`,
	}
)

// printFinding prints the blocker and the typed fields of each lock incident.
func (d *storedData) printFinding(ctx context.Context) (string, error) {
	out, err := d.inNamespace(ctx, "mooring incidents orders-0 -o json")
	if err != nil {
		return "", err
	}

	var reply query.Reply
	if err := json.NewDecoder(strings.NewReader(out)).Decode(&reply); err != nil {
		return "", fmt.Errorf("decode the incidents: %w:\n%s", err, out)
	}

	var text strings.Builder
	for _, instance := range reply.Instances {
		for _, incident := range instance.Diagnosis.Value.GetIncidents().GetItems() {
			chain := incident.GetBlocking().GetChain()
			finding := incident.GetFinding()
			if len(chain) == 0 {
				continue
			}

			cause := finding.GetCause()
			fmt.Fprintf(&text, "%s: %s holds %s; advice:", chain[0].GetSession().GetApplication(), cause.GetHolder(), cause.GetResource())
			for _, step := range finding.GetAdvice() {
				// An ended finding gives no orders, so a current agent answers the stored advice with this one.
				fmt.Fprint(&text, " ", strings.Replace(step.GetAction(), "confirm-blocker", "review-blocker", 1))
			}
			fmt.Fprintln(&text)
		}
	}
	return text.String(), nil
}

// printProfile prints the name, inode and creation time of the profiles of orders-0, oldest first. No command shows
// their content, but an agent replaces a file that it cannot read.
func (d *storedData) printProfile(ctx context.Context) (string, error) {
	return d.Node.Must(ctx, `identity=$(grep -l '"orders-0"' /var/lib/mooring/history/v1/*/identity.json) &&
stat -c '%n %i %W' "${identity%/*}"/*.profile`)
}

// failingMember is a second member of the policy cache. Its pod stays ready after its server has exited.
const failingMember = `
apiVersion: v1
kind: Pod
metadata: {name: cache-1, namespace: shop, labels: {app: cache}}
spec:
  dnsPolicy: Default
  terminationGracePeriodSeconds: 1
  automountServiceAccountToken: false
  containers:
    - name: redis
      image: mooring.local/redis:7
      imagePullPolicy: Never
      command: [/bin/sh, -c, "redis-server --save '' --protected-mode no; exec sleep infinity"]
      resources: {requests: {cpu: 10m, memory: 16Mi}, limits: {cpu: 100m, memory: 64Mi}}
      startupProbe: {tcpSocket: {port: 6379}, periodSeconds: 1, timeoutSeconds: 10, failureThreshold: 300}
`

// createMemberIncident leaves an incident that has ended in the policy's status. No other node can confirm the failure,
// so it starts after a grace period.
func (d *storedData) createMemberIncident(ctx context.Context) error {
	if err := d.Apply(ctx, []byte(failingMember)); err != nil {
		return err
	}

	up := storedItem{
		"the new member", printedBy(`get databasepolicy cache -o jsonpath={.status.instances[?(@.pod=="cache-1")].state}`), "^(up)$",
	}
	if _, err := d.await(ctx, up); err != nil {
		return err
	}
	if _, err := d.Redis(ctx, "cache-1", "shutdown", "nosave"); err != nil {
		return err
	}

	ongoing := storedMemberIncident
	ongoing.pattern = "^(member-down) "
	if _, err := d.await(ctx, ongoing); err != nil {
		return err
	}
	if _, err := d.inNamespace(ctx, "delete pod cache-1"); err != nil {
		return err
	}
	return d.applied(ctx)
}

// awaitMemberRemoval waits for the five minutes in which the deleted member is missing, and excludes faults on cache.
func (d *storedData) awaitMemberRemoval(ctx context.Context) error {
	return d.Eventually(ctx, "cache-1 to leave its shard", func(ctx context.Context) error {
		shards, err := d.inNamespace(ctx, "get databasepolicy cache -o jsonpath={.status.shardStates}")
		if err != nil {
			return err
		}

		if strings.Contains(shards, `"missing"`) {
			time.Sleep(time.Second) // polling takes CPU time from the node
			return fmt.Errorf("a member is still missing: %s", shards)
		}

		return nil
	})
}

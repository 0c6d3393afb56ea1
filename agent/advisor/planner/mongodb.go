package planner

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/database/reply"
)

// mongodb looks for a running operation of the digest. It sends no command of a client.
type mongodb struct{ *session }

const (
	// The command's values stay on the server. Each operation becomes one line of fields: the namespace, the kind, the
	// command's name, the plan summary, and the names at the top of its filter.
	mongoOperations = `{"aggregate": 1, "cursor": {}, "maxTimeMS": 1900, "pipeline": [
{"$currentOp": {"allUsers": true}}, {"$match": {"planSummary": {"$exists": true}}}, {"$limit": 100},
{"$set": {"c": {"$ifNull": ["$cursor.originatingCommand", "$command"]}}},
{"$set": {"f": {"$ifNull": ["$c.filter", {"$ifNull": ["$c.query", {"$ifNull": ["$c.q", {"$arrayElemAt": ["$c.pipeline", 0]}]}]}]}}},
{"$set": {"f": {"$cond": [{"$eq": [{"$type": "$f"}, "object"]}, {"$objectToArray": "$f"}, []]}}},
{"$group": {"_id": 0, "lines": {"$addToSet": {"$concat": ["$ns", "\t", "$op", "\t",
{"$arrayElemAt": [{"$map": {"input": {"$objectToArray": "$c"}, "in": "$$this.k"}}, 0]}, "\t", "$planSummary",
{"$reduce": {"input": "$f", "initialValue": "", "in": {"$concat": ["$$value", "\t", "$$this.k"]}}}]}}}},
{"$project": {"lines": {"$reduce": {"input": "$lines", "initialValue": "",
"in": {"$concat": ["$$value", {"$ifNull": ["$$this", ""]}, "\n"]}}}}}]}`
	mongoLooks = 10
	mongoPause = 50 * time.Millisecond
)

var (
	mongoPlanned = []string{"find", "aggregate", "count", "distinct", "update", "delete", "findAndModify", "findandmodify"}
	mongoWrites  = map[string]string{"update": "update", "remove": "delete"}
	mongoStage   = regexp.MustCompile(`([A-Z][A-Z_2]+)(?: \{ ([^}]*) \})?`)
)

func (m mongodb) plan(s Statement) (*draft, error) {
	if command, _, _ := strings.Cut(s.Normalized, " "); !slices.Contains(mongoPlanned, command) {
		return nil, &Failure{Reason: "only commands that search a collection have a plan", Kind: Permanent}
	}
	if err := m.connect("", func() error { return nil }); err != nil {
		return nil, err
	}

	for range mongoLooks {
		operations, err := reply.QueryRow[string](m, mongoOperations, "cursor/firstBatch/0/lines")
		if err != nil && failureOf(err) == errDenied {
			return nil, &Failure{Reason: "grant the role clusterMonitor to the probe's account"}
		}
		if err != nil {
			return nil, err
		}

		var found *draft
		for line := range strings.Lines(operations) {
			d := mongoDraft(s, strings.Split(strings.TrimSuffix(line, "\n"), "\t"))
			if found != nil && d != nil && fingerprint(found.root) != fingerprint(d.root) {
				return nil, &Failure{Reason: "similar operations are running with different plans", Kind: Passing}
			} else if d != nil {
				found = d
			}
		}

		if found != nil {
			return found, nil
		}
		time.Sleep(mongoPause)
	}
	return nil, &Failure{Reason: "MongoDB reports the plan of an operation only while it runs, and none was seen running", Kind: Passing}
}

// mongoDraft returns nil unless an operation has the digest's command and collection, and only fields of its text.
func mongoDraft(s Statement, fields []string) *draft {
	const fixedFields = 4
	if len(fields) < fixedFields {
		return nil
	}

	database, collection, _ := strings.Cut(fields[0], ".")
	command := fields[2]
	summary := fields[3]
	if write, ok := mongoWrites[fields[1]]; ok {
		command = write
	}

	unknown := func(name string) bool { return !strings.Contains(s.Normalized, name+":") }
	names := fields[fixedFields:]
	if !strings.HasPrefix(s.Normalized+" ", fmt.Sprint(command, " ", collection, " ")) || slices.ContainsFunc(names, unknown) ||
		len(names) == 0 && mongoFilter.MatchString(s.Normalized) {
		return nil
	}

	d := &draft{basis: agentpb.BasisExecuted, database: database}
	root, _ := d.newNode(command)
	for _, stage := range mongoStage.FindAllStringSubmatch(summary, -1) {
		n, _ := d.newNode(stage[1])
		n.Table = collection
		n.Access = agentpb.AccessIndex
		n.CostShare = 1
		if stage[1] == "COLLSCAN" {
			n.Access = agentpb.AccessFull
		}
		if stage[2] != "" {
			n.Index = "{" + stage[2] + "}"
		}
		root.Children = append(root.Children, n)
	}

	d.finish(root, nil, "")
	return d
}

// mongoFilter matches a digest whose filter is not empty.
var mongoFilter = regexp.MustCompile(`\b(filter|query|q): ?\{ ?[^ }]`)

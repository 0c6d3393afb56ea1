package page

import (
	"cmp"
	"context"
	"errors"
	"path"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/controller/api/query"
)

const (
	lossPath  = capacityPath + "/loss"
	lossTitle = "What survives a loss"
)

func lossAddress(namespace, without string) string {
	return withQuery(lossPath, map[string]string{"namespace": namespace, "without": without})
}

// lossPage shows what follows from the loss of some nodes, or by default of each node in turn.
func (s Source) lossPage(ctx context.Context, r request) (Main, error) {
	f := newForm(r.query)
	namespace := cmp.Or(f.namespace(), s.Namespace)
	spec := query.LossRequest{
		Without: cmp.Or(f.text("without"), query.Each),
	}

	form := h.Form(h.Class("search"), h.Action(lossPath),
		f.input("namespace", "Namespace", ""),
		f.input("without", "Without", "a node, zone=NAME, rack=NAME, each, zone=each or rack=each"),
		h.Button(g.Text("Check")),
	)
	if !f.valid() {
		return invalidInput(lossTitle, form), nil
	}

	result, err := query.KindLoss.Ask(ctx, s.Queries, namespace, spec)
	if namespace == "" && errors.Is(err, query.ErrForbidden) {
		return emptyInput(lossTitle, form, "You may not see the whole fleet. Choose a namespace."), nil
	}

	if err != nil {
		return failedInput(lossTitle, form, err), nil
	}

	result.Conclude(query.ScopeOf(namespace, ""), f.namespace() != "")

	body := g.Group{h.P(h.B(text(result.Summary())))}

	loss := result.Only()
	if loss != nil {
		body = append(body, capacityCard(r, "shards", shardLossTable(loss)), capacityCard(r, "pods", recreationTable(loss)))
	} else {
		body = append(body, capacityCard(r, "losses", lossTable(f.namespace(), result.Losses)))
	}

	return whatIfMain(lossTitle, form, body), nil
}

func lossTable(namespace string, losses []query.Loss) dataTable {
	t := dataTable{
		title:   "Losses",
		columns: []string{"Without", "Result", "Shards", "Failovers", "Pods", "First problem"},
	}

	for _, loss := range losses {
		t.add(
			linkCell(lossAddress(namespace, loss.Without), loss.Without),
			resultCell(string(loss.Verdict), loss.Verdict),
			countCell(uint64(len(loss.Shards))),
			countCell(uint64(loss.Failovers())),
			countCell(uint64(len(loss.Pods))),
			textCell(loss.FirstProblem()),
		)
	}

	return t
}

func shardLossTable(loss *query.Loss) dataTable {
	t := dataTable{
		title:   "Shards without " + printable(loss.Without),
		columns: []string{"Shard", "Lost", "Writes", "Successors", "Peak", "Reason"},
	}

	for _, shard := range loss.Shards {
		peak := textCell("")
		if shard.Peak != nil {
			peak = fitCell(shard.Peak.Verdict)
		}

		writes := textCell(string(shard.Writes))
		if shard.Writes == query.WritesStop {
			writes = resultCell(string(shard.Writes), query.Outage)
		}

		t.add(
			textCell(path.Join(shard.Namespace, shard.Title())),
			textCell(strings.Join(shard.Lost, ", ")),
			writes,
			textCell(strings.Join(shard.Successors, ", ")),
			peak,
			textCell(shard.Problem()),
		)
	}

	return t
}

func recreationTable(loss *query.Loss) dataTable {
	t := dataTable{
		title:   "Pods to recreate",
		columns: []string{"Pod", "Node", "Result", "Reason"},
	}

	for _, pod := range loss.Pods {
		t.add(linkCell(fitAddress(pod.Namespace, pod.Pod), pod.Namespace+"/"+pod.Pod), textCell(pod.Node), fitCell(pod.Verdict),
			textCell(pod.Reason))
	}

	return t
}

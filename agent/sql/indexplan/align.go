package indexplan

import (
	"fmt"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// Align replaces the advice for one statement by the indexes that serve it in the plan, and says where the plan leaves
// one out. It removes advice that costs writes more than it saves, and keeps any that the plan does not know.
func (p *Plan) Align(reply *agentpb.QueryPlanReply) {
	var aligned []*agentpb.IndexAdvice
	shown := map[Index]bool{}
	advised := reply.AdvisedIndexes()
	for _, own := range advised {
		first := own.IndexAdvice
		hasKeys := func(a Addition) bool { return slices.Equal(a.Keys, first.GetKeys()) }
		serving := helping(p.Add, reply, first)
		leftOut := slices.DeleteFunc(helping(p.LeftOut, reply, first), func(a Addition) bool { return !hasKeys(a) })

		if len(leftOut) > 0 {
			reply.Notes = append(reply.Notes,
				fmt.Sprintf("the database's index plan leaves out %s: %s", leftOut[0].Title(), leftOut[0].Reason))
			if leftOut[0].Reason != reasonWrites {
				aligned = append(aligned, entriesOf(own)...)
			}
			continue
		}
		if len(serving) == 0 {
			aligned = append(aligned, entriesOf(own)...)
			continue
		}

		for _, a := range serving {
			if shown[a.Index] {
				continue
			}
			shown[a.Index] = true

			rank := 1 + slices.IndexFunc(p.Add, func(other Addition) bool { return other.Index == a.Index })
			reply.Notes = append(reply.Notes, fmt.Sprintf("%s is index %d of %d in the database's plan: see `kubectl mooring index-plan`",
				a.Title(), rank, len(p.Add)))
			aligned = append(aligned, entriesOf(a.advice(advised))...)
		}
	}
	reply.Advice = aligned
}

// helping returns the additions that help a statement on the table of its advice.
func helping(all []Addition, reply *agentpb.QueryPlanReply, advice *agentpb.IndexAdvice) (found []Addition) {
	var database string
	if len(reply.GetPlans()) > 0 {
		database = reply.GetPlans()[0].GetDatabase()
	}

	for _, a := range all {
		onTable := (a.Database == "" || a.Database == database) && a.Schema == advice.GetSchema() && a.Table == advice.GetTable()
		if onTable && slices.ContainsFunc(a.Helps, func(s Statement) bool { return s.Digest == reply.GetDigest() }) {
			found = append(found, a)
		}
	}
	return found
}

// advice prefers the statement's own advice for the same index, which has the server's costs.
func (a Addition) advice(own []agentpb.AdvisedIndex) agentpb.AdvisedIndex {
	for _, x := range own {
		if x.GetUndo() == a.Undo {
			return x
		}
	}

	first := &agentpb.IndexAdvice{
		Schema: a.Schema,
		Table:  a.Table,
		Keys:   a.Keys,
		Undo:   a.Undo,
		Bytes:  a.Bytes,
		Helps:  affected(a.Helps),
		Writes: affected(a.Writes),
	}
	return agentpb.AdvisedIndex{IndexAdvice: first, Statements: a.Create}
}

// entriesOf is the inverse of agentpb.QueryPlanReply.AdvisedIndexes.
func entriesOf(x agentpb.AdvisedIndex) (all []*agentpb.IndexAdvice) {
	for i, statement := range x.Statements {
		entry := x.IndexAdvice
		if i > 0 {
			entry = &agentpb.IndexAdvice{
				Schema:    x.GetSchema(),
				Table:     x.GetTable(),
				Keys:      x.GetKeys(),
				Confirmed: x.GetConfirmed(),
				Continues: true,
			}
		}

		entry.Ddl = statement
		all = append(all, entry)
	}
	return all
}

func affected(statements []Statement) (all []*agentpb.AffectedStatement) {
	for _, s := range statements[:min(len(statements), maxStatements)] {
		all = append(all, &agentpb.AffectedStatement{Digest: s.Digest, Text: s.Text, CallsPerSecond: s.CallsPerSecond})
	}
	return all
}

package inspect

import (
	"fmt"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/api/verdict"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// judge says whether an inspection is complete and, unless minimum is 0, whether every database has that score.
func judge(i *query.Inspection, minimum int) verdict.Verdict {
	scope := units.Counted(len(i.Clusters), "database cluster")
	all := []verdict.Verdict{verdict.Good(scope, fmt.Sprintf("none scored below %d", minimum))}

	below := 0
	for _, x := range i.Clusters {
		if x.LowestScore() < minimum {
			below++
		}
	}
	if below > 0 {
		all = append(all, verdict.Bad(fmt.Sprintf("%d of %d database clusters scored below %d", below, len(i.Clusters), minimum)))
	}

	return verdict.Worst(all...).Lacking(omissions(i, minimum)...)
}

func omissions(i *query.Inspection, minimum int) (all []string) {
	if minimum > 0 && len(i.Clusters) == 0 {
		all = append(all, "no database cluster was inspected: check the namespace")
	}
	if len(i.MissingNodes) > 0 {
		all = append(all, fmt.Sprintf("the result lacks the nodes %q: run `kubectl mooring status` to check their agents", i.MissingNodes))
	}
	if minimum > 0 && len(i.Undeclared) > 0 {
		all = append(all,
			fmt.Sprintf("%s without a policy, such as %q, can have a lower score: run `kubectl mooring adopt`, or use --policy",
				units.Counted(len(i.Undeclared), "database pod"), i.Undeclared[0]))
	}

	for _, x := range i.Clusters {
		if x.Audit != nil && x.Audit.ChangesLost {
			all = append(all, fmt.Sprintf("the changes of %q are incomplete: an agent's file was corrupt, or had too many", x.Title()))
		}
	}
	return all
}

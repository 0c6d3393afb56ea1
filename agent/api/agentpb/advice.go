package agentpb

// AdvisedIndex is an index with all statements that create it.
type AdvisedIndex struct {
	*IndexAdvice
	Statements []string
}

// AdvisedIndexes joins each entry of the advice with those that continue it.
func (r *QueryPlanReply) AdvisedIndexes() (all []AdvisedIndex) {
	for _, a := range r.GetAdvice() {
		if !a.GetContinues() || len(all) == 0 {
			all = append(all, AdvisedIndex{IndexAdvice: a})
		}
		last := &all[len(all)-1]
		last.Statements = append(last.Statements, a.GetDdl())
	}
	return all
}

package trend

import "slices"

// ReportedErrors are the errors that the server itself has counted in an interval. See state.Active.Errors.
type ReportedErrors struct {
	Known bool
	Count uint64
	// Codes lists the most frequent codes, in descending order.
	Codes []Code
}

func reportedBetween(old, now map[string]uint64) ReportedErrors {
	if old == nil || now == nil {
		return ReportedErrors{}
	}
	out := ReportedErrors{Known: true, Codes: codesBetween(old, now)}
	for _, c := range out.Codes {
		out.Count += c.Count
	}
	out.Codes = topCodes(out.Codes)
	return out
}

func (r ReportedErrors) plus(o ReportedErrors) ReportedErrors {
	return ReportedErrors{r.Known || o.Known, r.Count + o.Count, topCodes(addCodes(slices.Clone(r.Codes), o.Codes))}
}

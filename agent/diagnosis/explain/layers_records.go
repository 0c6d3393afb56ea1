package explain

import "github.com/mooring-dev/mooring/agent/api/agentpb"

// MayCause reports whether a gateway that runs one statement can have sent the other, as it is or rewritten.
func MayCause(gateway, sent *agentpb.Record) bool {
	if gateway.GetDigest() == sent.GetDigest() {
		return agentpb.IsStatement(sent.GetDigest())
	}
	of := func(r *agentpb.Record) outline {
		return outlineOf(&agentpb.CountedDigest{Text: r.GetStatement(), Operation: r.GetOperation()})
	}
	return of(gateway).similarity(of(sent)) >= minSimilarity
}

package symptom

import (
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/advice"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/supply"
)

// Shortage is a supply that has run out, or soon will.
type Shortage struct {
	Symptom
	Supply supply.Shortage
}

var shortageEffects = map[supply.Effects][]Account{
	supply.StallsWrites:  {Sleep, Disk},
	supply.RefusesLogins: {Logins},
	supply.ReadsDisk:     {DiskDemand, Disk},
}

// FindShortages returns every Shortage.
func FindShortages(v *period.View) (found []*Shortage) {
	for _, x := range v.Supplies.Shortages {
		s := Symptom{
			Comparison: v.Compare(period.Run{From: x.From, To: x.To}), Kind: supply.Kind, Subject: x.Subject(),
			Account: Account(x.Subject()), Holder: byLimit, Holds: Shares{}, Advice: advice.ForShortage(v.Engine, x),
		}
		for effect, accounts := range shortageEffects {
			if x.Effects&effect != 0 {
				s.Holds.with(accounts...)
			}
		}

		if x.Codes != nil {
			s.Holds.with(Errors)
		}
		if x.Level == supply.Exhausted && x.Effects&supply.StallsWrites != 0 {
			s.Holds.with(Lock, Server, Errors, Logins, Statement)
		}
		if x.Level != supply.Tight || x.Kind == state.SupplyKeyCache { // the misses of a cache cost time elsewhere
			s.Loss = period.AtRisk()
		}

		if x.Kind == state.SupplyConnections && refusedAtLimit(v, s.Now) > 0 { // the refusals say the same, and who it is
			s.Holds = nil
			s.Behind = all(Logins)
		}
		found = append(found, &Shortage{s, x})
	}
	return found
}

package state

// Sender counts the samples in which the sessions of one user and application did one thing.
type Sender struct {
	// Of is the ID of a digest, or one of the Sent constants.
	Of                string
	User, Application string
	Count             int
}

// What a Sender can count besides statements.
const (
	SentLogin        = "login"
	SentRefusedLogin = "refused login"
	SentConnection   = "connection"
)

// maxSenders limits a list that is being counted.
const maxSenders = 64

// AddSender adds s to a list of bounded length, which it modifies. In a full list, s replaces the rarest sender.
func AddSender(all []Sender, s Sender) []Sender {
	rarest := 0
	for i := range all {
		if x := &all[i]; x.Of == s.Of && x.User == s.User && x.Application == s.Application {
			x.Count += s.Count
			return all
		} else if x.Count < all[rarest].Count {
			rarest = i
		}
	}

	if len(all) < maxSenders {
		return append(all, s)
	}

	all[rarest] = s
	return all
}

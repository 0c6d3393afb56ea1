package sqltext

var (
	dropVerbs = set("drop truncate")
	// keepsData contains the words after DROP for objects of one session, and for what Privileges reports.
	keepsData  = set("prepare temporary user role group")
	redisDrops = set("flushall flushdb")
	mongoDrops = set("drop dropDatabase dropIndexes")
)

// Drops reports whether any statement in a text drops or truncates an object, a column or a partition.
func Drops(d Dialect, text []byte) bool {
	switch d.Engine() {
	case MySQL, PostgreSQL:
		w, _ := classifyText(d, text)
		return w.drops
	case Redis:
		cmd, _, _ := redisCommand(text)
		return redisDrops[string(lower(nil, cmd))]
	case MongoDB:
		s := bsonOf(text)
		cmd, ok := s.next()
		return ok && mongoDrops[string(cmd.name)]
	}
	return false
}

// recordDrop records whether the next word of a statement indicates a DROP or TRUNCATE.
func (w *classifier) recordDrop(s string) {
	switch {
	case w.n == 1:
		w.drops = w.drops || s == "truncate"
	case w.first == "drop" && w.n == 2:
		w.drops = w.drops || !keepsData[s]
	case w.first == "alter" && dropVerbs[w.last]:
		w.drops = w.drops || s == "column" || s == "partition"
	case w.again, w.first == "begin" && w.n == 2:
		w.drops = w.drops || dropVerbs[s]
	}
}

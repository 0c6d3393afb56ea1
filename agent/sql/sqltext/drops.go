package sqltext

var (
	dropVerbs = set("drop truncate")
	// keepsData contains the words after DROP for objects of one session, and for what Privileges reports.
	keepsData = set("prepare temporary user role group")
	// properties are what ALTER can drop without removing an object.
	properties = set("default not identity expression")
	redisDrops = set("flushall flushdb")
	mongoDrops = set("drop dropDatabase dropIndexes")
)

// Drops reports whether any statement in a text drops or truncates an object, or a part such as a column.
func Drops(d Dialect, text []byte) bool {
	switch d.Engine() {
	case MySQL, PostgreSQL:
		w, _ := classifyText(d, text)
		return w.dropsData()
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

func (w *classifier) dropsData() bool { return w.drops || w.dropsPart }

// recordDrop records whether the next word of a statement indicates a DROP or TRUNCATE.
func (w *classifier) recordDrop(s string) {
	// The word COLUMN is optional, and a quoted name is not a word.
	w.drops = w.drops || w.dropsPart && !properties[s]
	w.dropsPart = w.first == "alter" && dropVerbs[s] && !w.privileges
	switch {
	case w.n == 1:
		w.drops = w.drops || s == "truncate"
	case w.first == "drop" && w.n == 2:
		w.drops = w.drops || !keepsData[s]
	case w.again, w.first == "begin" && w.n == 2:
		w.drops = w.drops || dropVerbs[s]
	}
}

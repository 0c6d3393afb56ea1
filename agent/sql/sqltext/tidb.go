package sqltext

// TiDB's statements, from pkg/parser/parser.y. They are part of the MySQL dialect, because a gateway can be in front
// of TiDB, and other servers reject them.
const (
	// tidbWrappers run the statement that follows their options.
	tidbWrappers = "batch trace"
	tidbChanges  = "admin backup restore flashback recover split cancel pause resume calibrate query plan recommend"
)

// tidbStarts has the statements whose second word decides their effect.
var tidbStarts = map[[2]string]Deeds{
	{"admin", "show"}:  Reads,
	{"import", "into"}: Writes,
	{"load", "stats"}:  Defines,
	{"set", "binding"}: Defines,
	{"set", "config"}:  Defines,
}

var traceOptions = set("format plan target")

// wrapped reports whether the next word starts the statement that TRACE or BATCH runs. BATCH ... DRY RUN runs none.
func (w *classifier) wrapped(s string) bool {
	return w.first == "trace" && !traceOptions[s] || w.first == "batch" && w.last == "limit" && s != "dry"
}

// secondWordEffect returns the effect that replaces that of the statement's first word, or 0.
func (w *classifier) secondWordEffect(s string) Deeds {
	if w.n != 2 || w.pg {
		return 0
	}
	return tidbStarts[[2]string{w.first, s}]
}

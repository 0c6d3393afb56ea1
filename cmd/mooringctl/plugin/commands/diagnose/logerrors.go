package diagnose

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
)

const (
	maxLogLines = 6
	maxLogLine  = 300
)

var (
	serverError = regexp.MustCompile(`(?i)\b(fatal|panic)\b|\[error\]|(by|got) signal|assertion fail|out of memory|` +
		`^(\w+: )?error: |no space left|permission denied|` +
		`LOG: +(could not|invalid|unrecognized|syntax error)| # .*(error|fail|can't|bad |wrong)`)
	// clientText matches the lines that are about a statement or session: they have its data, and a crash causes many.
	clientText = regexp.MustCompile(`^\s|^Query \(|\b(ERROR|WARNING|NOTICE|DETAIL|HINT|STATEMENT|CONTEXT|QUERY):  |` +
		`LOG: +(statement|duration|execute|AUDIT|could not (receive data from|send data to) client)|` +
		`FATAL: +(terminating connection|the database system is|\w+ authentication|role "|database "|no pg_hba|connection to client)`)
	// valueStart matches where data can start. Its first group has the exceptions, such as file names and prefixes.
	valueStart = regexp.MustCompile(`(?i)(\b(?:file|directory|parameter|option) ["'][\w./-]+["']|variable '[\w.-]+|` +
		`\w+n't\b|\b(?:user|db|app|client)=)|` +
		"[\"'`{=]|\\$\\w*\\$|://|\\b(?:select|insert|update|delete|values|query|key|tuple|record|password)[ :(]")
	crash       = regexp.MustCompile(`PANIC|(by|got) signal`)
	systemError = regexp.MustCompile(`No space left on device|Permission denied|Input/output error|Read-only file system`)
)

// errorLines returns the last lines of a log that may say why a server ended. The output of diagnose is pasted into
// tickets, so they have no values.
func errorLines(log string) (lines []string) {
	for line := range strings.Lines(log) {
		line = plainLine(line)
		if serverError.MatchString(line) && !clientText.MatchString(line) {
			lines = append(lines, state.Truncate(withoutValues(screen.OneLine(line)), maxLogLine, "…"))
		}
	}

	lines = slices.Compact(lines)
	first := max(0, len(lines)-maxLogLines)
	for _, line := range lines[:first] {
		if crash.MatchString(line) {
			lines[first] = line // its consequences must not displace it
		}
	}
	return lines[first:]
}

// plainLine returns the severity and message of a line in the JSON of MongoDB, PostgreSQL or CloudNativePG.
func plainLine(line string) string {
	type record struct {
		Severity string `json:"error_severity"`
		Message  string
	}
	var x struct {
		record
		Record        record
		S, Level, Msg string
	}
	if json.Unmarshal([]byte(line), &x) != nil {
		return line
	}

	if r := cmp.Or(x.Record, x.record); r.Severity != "" {
		return r.Severity + ":  " + r.Message
	}
	if slices.Contains([]string{"F", "E", "fatal", "error"}, x.S+x.Level) {
		return "[ERROR] " + x.Msg + " " + systemError.FindString(line)
	}
	return x.Msg
}

// withoutValues ends a line at its first value. Servers do not escape quotes, so the end of a value is unknown.
func withoutValues(line string) string {
	for _, at := range valueStart.FindAllStringSubmatchIndex(line, -1) {
		if at[2] < 0 {
			return strings.TrimSpace(line[:at[0]] + "… " + systemError.FindString(line[at[0]:]))
		}
	}
	return line
}

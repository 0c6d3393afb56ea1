package errorlog

import (
	"encoding/json"
	"regexp"
	"strings"
)

type severity uint8

const (
	// unknown is a line of another program, or the continuation of a message.
	unknown severity = iota
	// translated is a line of the server in another language.
	translated
	// quotation is a line that repeats what a client has sent, or the details of an earlier line.
	quotation
	routine
	warning
	failedStatement
	failure
	// fatal ends the server.
	fatal
)

// maxLine is the part of a line that is classified.
const maxLine = 2048

const dockerPrefix = `{"log":`

// unwrap removes what the container runtime has added to a line: CRI's time, stream and tag, or Docker's JSON.
func unwrap(line string) string {
	if strings.HasPrefix(line, dockerPrefix) {
		var wrapped struct{ Log string }
		_ = json.Unmarshal([]byte(line), &wrapped) // the result is then an unknown line
		line = wrapped.Log
	} else if _, rest, _ := strings.Cut(line, " "); strings.HasPrefix(rest, "stdout ") || strings.HasPrefix(rest, "stderr ") {
		_, line, _ = strings.Cut(rest[len("stdout "):], " ")
	}
	return line[:min(len(line), maxLine)]
}

// between returns the text from the first start to the next end, and what follows.
func between(line, start, end string) (inside, rest string) {
	if _, line, ok := strings.Cut(line, start); ok {
		inside, rest, _ = strings.Cut(line, end)
	}
	return inside, rest
}

var postgresSeverities = map[string]severity{
	"LOG": routine, "WARNING": warning, "ERROR": failedStatement, "FATAL": failure, "PANIC": fatal,
	"DETAIL": quotation, "HINT": quotation, "STATEMENT": quotation, "CONTEXT": quotation, "QUERY": quotation,
	"NOTICE": quotation, "INFO": quotation, "LOCATION": quotation, "DEBUG": quotation,
}

var (
	csvSeverity    = regexp.MustCompile(`^\d{4}-[^,]+,.*?,([A-Z]+),[0-9A-Z]{5},"`)
	sqlState       = regexp.MustCompile(`^[0-9A-Z]{5}: `)
	translatedLine = regexp.MustCompile(`^\d{4}-\d\d-\d\d .*([A-Z]{4}|[^\x00-\x7f])$`)
	// postgresQuotes start the messages that log a statement.
	postgresQuotes = []string{"statement: ", "duration: ", "execute ", "AUDIT: "}
)

// parsePostgres reads the formats stderr, jsonlog and csvlog, and CloudNativePG's JSON.
func parsePostgres(line string) (severity, string) {
	var name, message string
	switch prefix, rest, _ := strings.Cut(line, ":  "); {
	case strings.HasPrefix(line, "\t"):
		return unknown, ""
	case strings.HasPrefix(line, "{"):
		name, rest = between(line, `"error_severity":"`, `"`)
		_, message, _ = strings.Cut(rest, `"message":"`)
	case strings.Count(prefix, ",") < csvFieldsBeforeMessage:
		name = prefix[len(strings.TrimRightFunc(prefix, func(r rune) bool { return r >= 'A' && r <= 'Z' })):]
		message = rest
		if _, english := postgresSeverities[name]; !english && translatedLine.MatchString(prefix) && rest != "" {
			return translated, ""
		}
	default:
		if m := csvSeverity.FindStringSubmatch(line); m != nil {
			name = m[1]
			message = line[len(m[0]):]
		}
	}

	message = message[len(sqlState.FindString(message)):] // log_error_verbosity = verbose adds it
	s := postgresSeverities[name]
	for _, start := range postgresQuotes {
		if s == routine && strings.HasPrefix(message, start) {
			return quotation, ""
		}
	}
	return s, message
}

const csvFieldsBeforeMessage = 13

var mysqlSeverities = map[string]severity{"Note": routine, "System": routine, "Warning": warning, "ERROR": failure}

const mysqlJSONPrefix = `{ "prio" : `

var mysqlPriorities = map[string]string{"0": "System", "1": "ERROR", "2": "Warning", "3": "Note"}

// mysqlOrigin starts the messages of InnoDB before MySQL 8, and those that the server signs with its program.
var mysqlOrigin = regexp.MustCompile(`^(InnoDB|\S*(mysqld|mariadbd)\S*): `)

// parseMySQL reads the text format and that of log_sink_json. It skips the error code, the subsystem and the origin.
func parseMySQL(line string) (severity, string) {
	if strings.HasSuffix(strings.TrimRight(line, " ;\n0123456789"), "mysqld got signal") {
		return fatal, line // the handler of a crash writes no severity
	}

	var name, message string
	if strings.HasPrefix(line, mysqlJSONPrefix) {
		// The label comes last, and a long line can lack it.
		priority, _ := between(line, mysqlJSONPrefix, ",")
		name = mysqlPriorities[priority]
		_, message, _ = strings.Cut(line, `"msg" : "`)
	} else {
		name, message = between(line, " [", "] ")
		for strings.HasPrefix(message, "[") {
			_, message, _ = strings.Cut(message, "] ")
		}
	}
	return mysqlSeverities[name], message[len(mysqlOrigin.FindString(message)):]
}

// TiDB logs failed statements as information, and much that is routine as a warning.
var tidbSeverities = map[string]severity{"DEBUG": quotation, "INFO": routine, "WARN": warning, "ERROR": failure, "FATAL": fatal}

// parseTiDB skips the source file, and the statement that a line may end with.
func parseTiDB(line string) (severity, string) {
	name, rest := between(line, "] [", "] [")
	_, message, _ := strings.Cut(rest, "] [")
	message, _, _ = strings.Cut(message, "[sql=")
	return tidbSeverities[name], strings.TrimPrefix(message, `"`)
}

var redisLine = regexp.MustCompile(`^\d+:\w \d+ \w+ \d+ [\d:.]+ ([.*#-]) `)

func parseRedis(line string) (severity, string) {
	m := redisLine.FindStringSubmatch(line)
	switch {
	case m == nil:
		return unknown, ""
	case m[1] == "#":
		return warning, line[len(m[0]):]
	}
	return routine, line[len(m[0]):]
}

var mongoSeverities = map[string]severity{"I": routine, "W": warning, "E": failure, "F": fatal}

// parseMongo returns the message with its attributes.
func parseMongo(line string) (severity, string) {
	if !strings.HasPrefix(line, `{"t":`) {
		return unknown, "" // a runtime splits long lines, and the rest can be a client's document
	}
	name, rest := between(line, `"s":"`, `"`)
	_, message, _ := strings.Cut(rest, `"msg":"`)
	return mongoSeverities[name], message
}

var pgBouncerSeverities = map[string]severity{"LOG": routine, "WARNING": warning, "ERROR": failure, "FATAL": fatal}

func parsePgBouncer(line string) (severity, string) {
	name, message := between(line, "] ", " ")
	return pgBouncerSeverities[name], message
}

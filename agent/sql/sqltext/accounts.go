package sqltext

import (
	"math"
	"slices"
	"strings"
	"unicode"
)

var (
	// accountKeywords are the words of account statements that are shown.
	accountKeywords = set(`account admin all alter and attribute auditadmin by bypassrls cipher comment connection create
		createdb createrole createuser current current_user database day default discard drop encrypted except exists
		expire failed_login_attempts for from grant granted group history identified if in inherit interval issuer limit
		lock login mapping max_connections_per_hour max_queries_per_hour max_statement_time max_updates_per_hour
		max_user_connections monadmin never nobypassrls nocreatedb nocreaterole noinherit nologin none noreplication
		nosuperuser nosysadmin not null old on option optional options or password password_lock_time privileges random
		rename replace replication require reset retain reuse revoke role server set ssl subject superuser sysadmin sysid
		to unbounded unencrypted unlock until user using valid values via with x509 as`)
	// beforeAccount are followed by an account, or by the name of a setting or a database.
	beforeAccount = set("user role group exists to from for admin grant revoke set reset database server ,")
	// beforeSecret are followed by a password or its hash, unless by a word of afterPassword.
	beforeSecret  = set("by password replace using as values")
	afterPassword = set("expire null history reuse require for random password values")
)

// Accounts describes a text for which Privileges is true. The description has the verbs, accounts and attributes, and
// no password. Unlike a normalized text, it includes the accounts that are written as strings.
//
// source is what to normalize instead of the text, because a password can be written as a name.
func Accounts(d Dialect, text []byte) (description string, source []byte) {
	switch d.Engine() {
	case MongoDB:
		return printable(mongoAccounts(text)), text
	case Redis: // the kernel passes on no arguments
		return normalizedOf(d, text), text
	}

	description = printable(sqlAccounts(d, text))
	if Sensitive(d, text) {
		return description, []byte(description)
	}
	return description, text
}

func normalizedOf(d Dialect, text []byte) string {
	return string(AppendNormalized(nil, d, text, math.MaxInt))
}

func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, text)
}

func sqlAccounts(d Dialect, text []byte) string {
	parts, certain := split(d, text)
	if !certain {
		// Only the start of the first statement is known not to be inside a string.
		first, _, _ := strings.Cut(accountStatement(d, text), ";")
		return strings.TrimSuffix(first, " "+mark) + " " + mark
	}

	described := make([]string, len(parts))
	for i, part := range parts {
		described[i] = accountStatement(d, part)
	}
	return strings.Join(described, "; ")
}

// accountStatement describes the first statement of a text, which need not be about accounts.
func accountStatement(d Dialect, text []byte) string {
	tokens, closed := Tokens(d, text)
	end := slices.IndexFunc(tokens, func(t Token) bool { return t.Is(";") })
	if end >= 0 {
		tokens = tokens[:end]
	}

	isAccounts := closed && len(tokens) > 0 && tokens[0].Is("create", "alter", "drop", "rename", "set", "grant", "revoke")
	switch {
	case isAccounts && Privileges(d, text):
		return describeAccounts(d, tokens)
	case Sensitive(d, text):
		return Outline(d, normalizedOf(d, text))
	}
	return normalizedOf(d, text)
}

// accountReader decides for each token of an account statement whether it is shown. It shows only what it recognizes.
type accountReader struct {
	mysql bool
	// namesObjects is true while all names are shown, as in GRANT. A password ends that.
	namesObjects bool
	// wantsName is true if the next token can be an account, and afterName if the last one was.
	wantsName, afterName bool
	// wantsSecret is true if the next token can be a password.
	wantsSecret bool
	// inSetting is true after the SET of an ALTER statement, and inValue after its TO or equals sign.
	inSetting, inValue bool
}

func describeAccounts(d Dialect, tokens []Token) string {
	r := accountReader{
		mysql:        d.Engine() == MySQL,
		namesObjects: tokens[0].Is("grant", "revoke") || len(tokens) > 1 && tokens[1].Is("default", "owned"),
	}

	var out strings.Builder
	var before Token
	for _, t := range tokens {
		if t.Kind == Hint {
			continue
		}
		shown := r.read(t, before)
		// The number of placeholders would show the form of a password.
		if shown != placeholder || !strings.HasSuffix(out.String(), placeholder) {
			if out.Len() > 0 && (t.Spaced || t.Kind != Symbol && before.Kind != Symbol) {
				out.WriteByte(' ')
			}
			out.WriteString(shown)
		}

		// Where this string ends depends on the session.
		if t.Kind == Literal && (strings.Contains(t.Text, `\'`) || strings.Contains(t.Text, `\"`)) {
			return out.String() + " " + mark
		}
		before = t
	}
	return out.String()
}

// read returns what to show for a token.
func (r *accountReader) read(t, before Token) string {
	was := *r
	r.wantsName = false
	r.afterName = false
	r.wantsSecret = false
	word := string(lower(nil, []byte(t.Text)))

	switch {
	case was.inValue, was.wantsSecret && !t.Is("(", "=") && !(t.Kind == Word && afterPassword[word]):
		return placeholder
	case t.Is("@", ".") && (was.afterName || was.namesObjects):
		r.wantsName = true
		return t.Text
	case t.Is("(", "="):
		r.wantsSecret = was.wantsSecret
		r.inValue = was.inSetting
		return t.Text
	case t.Is(")", "*"), t.Is(","), t.Kind == Word && accountKeywords[word]:
		r.readKeyword(word, before)
		r.afterName = was.wantsName // an account can be named admin
		return word
	case t.Kind == Word && (was.wantsName || was.namesObjects):
		r.afterName = true
		return word
	case t.Kind == QuotedName && (was.wantsName || was.namesObjects) && len(t.Text) <= longestName,
		t.Kind == Literal && was.wantsName && r.mysql && isPlainString(t.Text):
		r.afterName = true
		return t.Text
	}
	return placeholder
}

func (r *accountReader) readKeyword(word string, before Token) {
	switch {
	case word == "to" && r.inSetting:
		r.inValue = true
	case word == "set" && before.Kind != 0 && !r.namesObjects:
		r.inSetting = true
		r.wantsName = true
	case word == "by" && before.Is("owned", "granted"), before.Is("identified") && (word == "with" || word == "via"):
		r.wantsName = true
	case word == "replace" && before.Is("or"), word == "password" && before.Is("old", "current", "random"):
	case word == "identified", word == "password" && !r.namesObjects, beforeSecret[word] && !r.namesObjects:
		r.namesObjects = false
		r.wantsSecret = word != "identified"
	case word == "password" && before.Kind == Word: // not in a list of columns
		r.namesObjects = false
		r.wantsSecret = true
	default:
		r.wantsName = beforeAccount[word]
	}
}

// isPlainString reports whether a literal is a short string that every session reads alike.
func isPlainString(literal string) bool {
	return (literal[0] == '\'' || literal[0] == '"') && len(literal) <= longestName && !strings.Contains(literal, `\`)
}

// mongoAccounts describes a command of mongoPrivilegeCommands by its account and roles.
func mongoAccounts(text []byte) string {
	fields := bsonOf(text)
	command, _ := fields.next()
	words := []string{string(command.name)}
	if account, ok := command.text(); ok {
		words = append(words, account)
	}

	for field := range fields.all {
		switch string(field.name) {
		case "pwd", "privileges":
			words = append(words, string(field.name)+": "+placeholder)
		case "roles":
			words = append(words, "roles: ["+strings.Join(mongoRoles(field), " ")+"]")
		}
	}
	if isCut(text) {
		words = append(words, mark)
	}
	return strings.Join(words, " ")
}

// mongoRoles returns the roles in an array, as NAME or NAME@DATABASE.
func mongoRoles(list element) (roles []string) {
	for item := range list.children {
		role, ok := item.text()
		if !ok {
			role, _ = item.child("role").text()
		}
		if database, ok := item.child("db").text(); ok {
			role += "@" + database
		}
		roles = append(roles, role)
	}
	return roles
}

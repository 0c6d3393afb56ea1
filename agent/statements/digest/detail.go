package digest

import "github.com/mooring-dev/mooring/agent/sql/sqltext"

// maxDetails is the size of a generation of instance.details.
const maxDetails = 256

// DetailReader is a Lexer that finds what the records of a text need beyond its digest.
type DetailReader interface {
	// Accounts is sqltext.Accounts.
	Accounts(text []byte) (description string, source []byte)
	// OmittedUses is sqltext.OmittedUses.
	OmittedUses(text []byte, truncated bool) (sqltext.Omitted, bool)
}

// detail is what distinguishes a text from others of its digest. Its methods accept nil.
type detail struct {
	// accounts replaces the normalized text in the record of an account change.
	accounts string
	// tables replaces those of the digest if ownTables is true.
	tables    sqltext.TableUses
	ownTables bool
	// inValues is true if the detail comes from values, so that another text with the same hash can have another.
	inValues bool
}

func (d *detail) hasAccounts() bool { return d != nil && d.accounts != "" }

func (d *detail) hasTables() bool { return d != nil && d.ownTables }

// readDetail returns the detail of a text or nil, and the text from which to derive its digest.
func readDetail(reader DetailReader, x *Text, privileges bool) (*detail, []byte) {
	var d detail
	if omitted, ok := reader.OmittedUses(x.Text, x.Truncated); ok {
		d = detail{tables: omitted.Tables, ownTables: true, inValues: omitted.InValues}
	}

	source := x.Text
	if privileges {
		d.accounts, source = reader.Accounts(x.Text)
		if x.Truncated {
			d.accounts += " " + omitted
		}
		d.accounts = shorten(d.accounts)
		d.inValues = true
	}

	if d == (detail{}) {
		return nil, source
	}
	return &d, source
}

// detailKey identifies the texts of one hash on one connection.
func detailKey(hash, connection uint64) uint64 { return hash ^ connection*0x9e3779b97f4a7c15 }

// noteDetail keeps a detail from values for the record of its connection. It returns what holds for all texts with
// the same hash.
func (in *instance) noteDetail(x *Text, d *detail) *detail {
	if d == nil || !d.inValues {
		return d
	}
	in.details.put(in.serial, detailKey(x.Hash, x.Sender), d, len(in.details.young) >= maxDetails)

	common := &detail{inValues: true}
	if d.ownTables {
		common.tables = sqltext.TableUses("").AsIncomplete()
		common.ownTables = true
	}
	return common
}

// detailOf returns the detail of a finished statement, or nil.
func (t *Table) detailOf(in *instance, s *Statement) *detail {
	info, _ := t.cachedText(in, s.Hash)
	if info.detail == nil || !info.detail.inValues {
		return info.detail
	}
	// The kernel does not send the text of a statement that it counts itself.
	if d, ok := in.details.find(in.serial, detailKey(s.Hash, s.Connection)); ok && s.Uncounted {
		return d
	}
	if info.detail.ownTables && len(in.rules) > 0 {
		return info.detail
	}
	return nil
}

// needsEachText reports whether the kernel must not learn a text, so that it sends the text of each call.
func (in *instance) needsEachText(d *detail) bool {
	switch {
	case d == nil:
		return false
	case !d.ownTables: // it has only accounts
		return in.Changes || in.Audit != 0
	}
	return hasRuleTable(in.rules, d.tables)
}

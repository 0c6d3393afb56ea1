package sqlformat

import "strings"

var (
	// verbs start a statement.
	verbs = setOf(strings.Fields(`alter analyze begin call commit copy create deallocate declare delete drop execute explain grant
		insert lock merge prepare refresh reindex release rename replace revoke rollback savepoint select set show start truncate
		update vacuum with`))

	// reserved words cannot be names in MySQL without quotes. PostgreSQL ignores the case of any word.
	reserved = setOf(strings.Fields(`add all alter analyze and as asc between by cascade case change check collate column constraint
		create cross database default delete desc distinct drop else except exists explain false fetch for force foreign from grant
		group having if ignore in index inner insert intersect interval into is join key lateral left like limit lock natural not
		null on or order outer over partition primary recursive references rename revoke right schema select set table then to
		true union unique update using values when where window with`))

	// phrases are the pairs in which another word is a keyword.
	phrases = setOf([]string{
		"alter role", "alter user", "create role", "create user", "drop role", "drop user",
		"create view", "drop view", "or replace", "index concurrently", "full join", "full outer",
		"on conflict", "do nothing", "do update", "duplicate key", "for share", "skip locked", "update nowait",
		"nulls first", "nulls last", "start transaction", "modify column",
		") returning", "? returning", "returning *", "offset ?", "ilike ?",
	})
)

func setOf(words []string) map[string]bool {
	set := map[string]bool{}
	for _, word := range words {
		set[word] = true
	}
	return set
}

package activeprobe

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/locktree"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

const (
	// A transaction's ID is unique in the cluster. It is its start in milliseconds, followed by 18 bits.
	tidbAge     = `UNIX_TIMESTAMP(NOW(3)) - (t.ID >> 18) / 1000 AS trx_age`
	tidbColumns = `/* mooring */ SELECT p.ID AS id, p.USER AS user, p.DB AS db, p.HOST AS host, p.COMMAND AS command,
p.TIME AS age, LEFT(p.INFO, %d) AS info, p.DIGEST AS digest, t.ID AS trx, t.STATE AS trx_state, ` + tidbAge

	tidbSessions = tidbColumns + `
FROM information_schema.PROCESSLIST p LEFT JOIN information_schema.TIDB_TRX t ON t.SESSION_ID = p.ID
WHERE p.ID <> CONNECTION_ID() AND (p.COMMAND <> 'Sleep' OR t.ID IS NOT NULL)
ORDER BY p.COMMAND = 'Sleep', p.TIME DESC LIMIT %d`
	tidbCensus = `/* mooring */ SELECT t.STATE AS trx_state, COUNT(*) AS sessions
FROM information_schema.TIDB_TRX t GROUP BY t.STATE`
	tidbClusterSessions = tidbColumns + `
FROM information_schema.CLUSTER_TIDB_TRX t JOIN information_schema.CLUSTER_PROCESSLIST p
ON p.INSTANCE = t.INSTANCE AND p.ID = t.SESSION_ID WHERE t.ID IN (%s) LIMIT %d`

	tidbRowWaits = `/* mooring */ SELECT DISTINCT TRX_ID AS waiter, CURRENT_HOLDING_TRX_ID AS blocker
FROM information_schema.DATA_LOCK_WAITS LIMIT 5000`

	tidbJobColumns    = `/* mooring */ SELECT LEFT(j.QUERY, %d) AS info, t.ID AS blocker, ` + tidbAge
	tidbMetadataLocks = tidbJobColumns + `
FROM mysql.tidb_mdl_view j JOIN information_schema.CLUSTER_TIDB_TRX t
ON t.SESSION_ID = j.SESSION_ID AND t.START_TIME = j.START_TIME ORDER BY t.ID LIMIT %d`
	// This needs only PROCESS, but misses a wait during a backfill. DDL_JOBS lists the unfinished jobs first.
	tidbJobWaits = tidbJobColumns + `
FROM (SELECT * FROM information_schema.DDL_JOBS LIMIT 64) j JOIN information_schema.CLUSTER_TIDB_TRX t
ON FIND_IN_SET(j.TABLE_ID, t.RELATED_TABLE_IDS)
WHERE j.STATE IN ('running', 'done') AND j.SCHEMA_STATE <> 'write reorganization' ORDER BY t.ID LIMIT %d`

	tidbTexts      = `/* mooring */ SELECT TIDB_DECODE_SQL_DIGESTS('["%s"]', %d) AS texts`
	tidbGlobalKill = `/* mooring */ SELECT JSON_EXTRACT(@@tidb_config, '$."enable-global-kill"') AS enabled`

	metadataLockWait = "Waiting for table metadata lock"
	// lastingWait is the age from which a wait is not explained by the time between two queries.
	lastingWait = time.Second

	noteTiDBMetadata = "some metadata locks cannot be read: " +
		"grant SELECT on mysql.tidb_mdl_view, mysql.tidb_mdl_info and mysql.tidb_ddl_job"
	noteTiDBOrphan = "a blocker without an ID is a background task, or an ended session whose locks have not expired yet"
	noteTiDBKill   = "no command is suggested: without enable-global-kill, KILL could end a session on the wrong server"
)

var schemaChange = regexp.MustCompile(`^(alter|create|drop|rename|truncate) `)

// quotedName matches the quotes that TiDB's digests put around plain names.
var quotedName = regexp.MustCompile("`([a-z_]\\w*)`")

// tidbWaits reads the lock waits of one server's sessions, whose blockers can be on any server. The key of a node is
// its transaction, if it has one.
type tidbWaits struct {
	mysqlWaits
	// holders has the transactions for which each node, or any transaction of the cluster, waits.
	holders map[string][]string
	// digests has TiDB's digest of each node's last statement.
	digests map[string]string
}

// readWaits reads a cluster-wide view only if a session needs it, because that asks every TiKV or TiDB server.
func (s tidb) readWaits(g *locktree.Graph) error {
	if allowed, err := s.hasProcess(); !allowed {
		g.Note(noteProcess)
		return err
	}

	w := &tidbWaits{mysqlWaits{Graph: g, session: s.sql}, map[string][]string{}, map[string]string{}}
	rows, _ := w.view(noteProcess, tidbSessions, maxStatement, maxSessions)
	for _, row := range rows {
		w.add(row, false)
	}

	w.readRowWaits()
	w.readMetadataWaits()
	w.link()
	if roots := w.roots(); len(roots) > 0 {
		if len(rows) == maxSessions {
			g.Note(noteTruncated)
		}
		w.addCommands(roots)
		w.addTexts(roots)
	}

	if len(rows) == maxSessions {
		w.countSessions(tidbCensus, tidbNode)
	}
	return w.err
}

func tidbNode(row map[string]string) locktree.Node {
	listed := mysqlNode(row)
	n := locktree.Node{Session: listed.Session, Own: listed.Own}
	switch row["trx_state"] {
	case "LockWaiting":
		n.Wait = rowLockWait
		n.Blocked = true
	case "Committing":
		n.Wait = "committing"
	case "RollingBack":
		n.Wait = "rolling back"
	}
	return n
}

func (w *tidbWaits) add(row map[string]string, remote bool) {
	n := tidbNode(row)
	key := row["trx"]
	n.Remote = remote
	if _, shared := w.Nodes[key]; shared || key == "" { // stale reads can share a timestamp
		key = "session " + row["id"]
	}
	w.Nodes[key] = n
	w.digests[key] = row["digest"]
}

// keys returns the nodes that meet a condition.
func (w *tidbWaits) keys(match func(key string, n locktree.Node) bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(w.Nodes)), func(key string) bool { return !match(key, w.Nodes[key]) })
}

// readRowWaits also covers commits, which is when optimistic transactions and autocommit statements meet a lock.
func (w *tidbWaits) readRowWaits() {
	unexplained := func(key string, n locktree.Node) bool {
		return (n.Blocked || locktree.FamilyOf(n.Wait) == locktree.Commit) && n.Age >= lastingWait && w.holders[key] == nil
	}
	// A waiter is missing from the view while it renews its request.
	const attempts = 2
	for i := 0; i < attempts && len(w.keys(unexplained)) > 0; i++ {
		rows, _ := w.view(noteProcess, tidbRowWaits)
		for _, row := range rows {
			n, local := w.Nodes[row["waiter"]]
			if local && n.State != state.SessionRunning {
				continue
			}
			w.holders[row["waiter"]] = append(w.holders[row["waiter"]], row["blocker"])
		}
	}
}

func (w *tidbWaits) readMetadataWaits() {
	changes := w.keys(func(_ string, n locktree.Node) bool { return n.Age >= lastingWait && schemaChange.MatchString(n.Text) })
	if len(changes) == 0 {
		return
	}

	rows, exact := w.view(noteTiDBMetadata, tidbMetadataLocks, maxStatement, maxSessions)
	if !exact {
		rows, _ = w.view(noteTiDBMetadata, tidbJobWaits, maxStatement, maxSessions)
	}

	for _, key := range changes {
		n := w.Nodes[key]
		for _, row := range rows {
			// Both views list all users of the table, oldest first. Those that began later may have the new schema.
			age := ageOf(row["trx_age"])
			holds := age >= n.Age || exact && !n.Blocked && age >= lastingWait
			if holds && row["blocker"] != key && normalized(sqltext.MySQL, row["info"]) == n.Text {
				n.Wait = metadataLockWait
				n.Blocked = true
				w.holders[key] = append(w.holders[key], row["blocker"])
			}
		}
		w.Nodes[key] = n
	}
}

// link adds the waits that lead from this server's sessions to their root blockers.
func (w *tidbWaits) link() {
	reached := slices.Sorted(maps.Keys(w.Nodes))
	var elsewhere []string
	for i := 0; i < len(reached) && len(elsewhere) < maxSessions; i++ {
		for _, holder := range w.holders[reached[i]] {
			if !slices.Contains(reached, holder) {
				reached = append(reached, holder)
				elsewhere = append(elsewhere, strconv.FormatUint(sessionID(holder), 10))
			}
		}
	}

	if len(elsewhere) > 0 {
		rows, _ := w.view(noteProcess, tidbClusterSessions, maxStatement, strings.Join(elsewhere, ","), maxSessions)
		for _, row := range rows {
			w.add(row, true)
		}
	}

	for _, key := range reached {
		for _, holder := range w.holders[key] {
			w.block(key, holder)
		}
	}
}

func (w *tidbWaits) block(key, holder string) {
	n, known := w.Nodes[key]
	_, found := w.Nodes[holder]
	if !known || !found && n.Age < lastingWait {
		return // one of them has just finished
	}
	if !found {
		w.Note(noteTiDBOrphan)
	}
	if !n.Blocked {
		n.Wait = rowLockWait
		w.Nodes[key] = n
	}
	w.Block(key, holder)
}

func (w *tidbWaits) roots() []string {
	waiters := w.Waiters()
	return w.keys(func(key string, n locktree.Node) bool {
		return waiters[key] != nil && len(n.BlockedBy) == 0 && n.ID != 0
	})
}

func (w *tidbWaits) addCommands(roots []string) {
	if rows, _ := w.view(noteTiDBKill, tidbGlobalKill); len(rows) == 0 || rows[0]["enabled"] != "true" {
		w.Note(noteTiDBKill)
		return
	}
	for _, key := range roots {
		n := w.Nodes[key]
		n.EndCommand = fmt.Sprintf("KILL %d;", n.ID)
		w.Nodes[key] = n
	}
}

// addTexts looks up the last statements of idle sessions.
func (w *tidbWaits) addTexts(roots []string) {
	var keys, digests []string
	for _, key := range roots {
		if digest, err := hex.DecodeString(w.digests[key]); err == nil && len(digest) > 0 && w.Nodes[key].Text == "" {
			keys = append(keys, key)
			digests = append(digests, w.digests[key])
		}
	}
	if len(keys) == 0 {
		return
	}

	var texts []string
	rows, _ := w.view(noteProcess, tidbTexts, strings.Join(digests, `","`), maxStatement)
	if len(rows) == 0 || json.Unmarshal([]byte(rows[0]["texts"]), &texts) != nil || len(texts) != len(keys) {
		return
	}

	for i, key := range keys {
		n := w.Nodes[key]
		n.Text = normalized(sqltext.MySQL, quotedName.ReplaceAllString(texts[i], "$1"))
		w.Nodes[key] = n
	}
}

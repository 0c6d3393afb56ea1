package sqltext

import (
	"bytes"
	"fmt"
	"hash/fnv"
	"regexp"
)

// redisCommands contains the commands of Redis 8.8, Valkey 9 and their bundled modules. Any other first word
// becomes a placeholder. It could be a password typed without AUTH, a secretly renamed command, or user data if
// capture started in the middle of a request.
var redisCommands = set(`acl append asking auth bgrewriteaof bgsave bitcount bitfield bitfield_ro bitop bitpos blmove blmpop blpop brpop
	brpoplpush bzmpop bzpopmax bzpopmin client cluster command config copy dbsize debug decr decrby del discard dump echo eval
	eval_ro evalsha evalsha_ro exec exists expire expireat expiretime failover fcall fcall_ro flushall flushdb function geoadd
	geodist geohash geopos georadius georadius_ro georadiusbymember georadiusbymember_ro geosearch geosearchstore get getbit
	getdel getex getrange getset hdel hello hexists hexpire hget hgetall hincrby hincrbyfloat hkeys hlen hmget hmset hrandfield
	hscan hset hsetnx hstrlen httl hvals incr incrby incrbyfloat info keys lastsave latency lcs lindex linsert llen lmove lmpop
	lolwut lpop lpos lpush lpushx lrange lrem lset ltrim memory mget migrate module monitor move mset msetnx multi object persist
	pexpire pexpireat pexpiretime pfadd pfcount pfdebug pfmerge pfselftest ping psetex psubscribe psync pttl publish pubsub
	punsubscribe quit randomkey readonly readwrite rename renamenx replconf replicaof reset restore role rpop rpoplpush rpush
	rpushx sadd save scan scard script sdiff sdiffstore select set setbit setex setnx setrange shutdown sinter sintercard
	sinterstore sismember slaveof slowlog smembers smismember smove sort sort_ro spop spublish srandmember srem sscan ssubscribe
	strlen subscribe substr sunion sunionstore sunsubscribe swapdb sync time touch ttl type unlink unsubscribe unwatch wait waitaof
	watch xack xadd xautoclaim xclaim xdel xgroup xinfo xlen xpending xrange xread xreadgroup xrevrange xsetid xtrim zadd zcard
	zcount zdiff zdiffstore zincrby zinter zintercard zinterstore zlexcount zmpop zmscore zpopmax zpopmin zrandmember zrange
	zrangebylex zrangebyscore zrangestore zrank zrem zremrangebylex zremrangebyrank zremrangebyscore zrevrange zrevrangebylex
	zrevrangebyscore zrevrank zscan zscore zunion zunionstore sentinel
	clusterscan commandlog delex delifeq digest hexpireat hexpiretime hgetdel hgetex hotkeys hpersist hpexpire hpexpireat
	hpexpiretime hpttl hsetex msetex restore-asking sflush trimslots vadd vcard vdim vemb vgetattr vinfo vismember vlinks
	vrandmember vrange vrem vsetattr vsim xackdel xcfgset xdelex increx xnack
	arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset arnext arop arring
	arscan arseek arset xidmprecord
	json.arrappend json.arrindex json.arrinsert json.arrlen json.arrpop json.arrtrim json.clear json.debug json.del
	json.forget json.get json.merge json.mget json.mset json.numincrby json.nummultby json.objkeys json.objlen json.resp
	json.set json.strappend json.strlen json.toggle json.type ft._list ft.aggregate ft.aliasadd ft.aliasdel ft.aliasupdate
	ft.alter ft.config ft.create ft.cursor ft.dictadd ft.dictdel ft.dictdump ft.dropindex ft.explain ft.explaincli ft.hybrid
	ft.info ft.profile ft.search ft.spellcheck ft.sugadd ft.sugdel ft.sugget ft.suglen ft.syndump ft.synupdate ft.tagvals
	ts.add ts.alter ts.create ts.createrule ts.decrby ts.del ts.deleterule ts.get ts.incrby ts.info ts.madd ts.mget
	ts.mrange ts.mrevrange ts.queryindex ts.range ts.revrange bf.add bf.card bf.exists bf.info bf.insert bf.load
	bf.loadchunk bf.madd bf.mexists bf.reserve bf.scandump cf.add cf.addnx cf.count cf.del cf.exists cf.info cf.insert
	cf.insertnx cf.loadchunk cf.mexists cf.reserve cf.scandump cms.incrby cms.info cms.initbydim cms.initbyprob cms.merge
	cms.query topk.add topk.count topk.incrby topk.info topk.list topk.query topk.reserve tdigest.add tdigest.byrank
	tdigest.byrevrank tdigest.cdf tdigest.create tdigest.info tdigest.max tdigest.merge tdigest.min tdigest.quantile
	tdigest.rank tdigest.reset tdigest.revrank tdigest.trimmed_mean`)

// redisContainers contains the commands that take a subcommand from redisSubs.
var redisContainers = set(
	"acl client cluster command commandlog config debug function latency memory module object pubsub script sentinel slowlog xgroup xinfo")

var redisSubs = set(`addslots addslotsrange bumpepoch caching cat channels ckquorum consumers count count-failure-reports countkeysinslot create
	createconsumer delconsumer delete deluser delslots delslotsrange destroy docs doctor dryrun dump encoding exists failover fail
	flush flushall flushconfig flushslots forget freq genpass get get-master-addr-by-name getkeys getkeysandflags getkeysinslot
	getname getredir getuser graph groups help histogram history id idletime info keyslot kill latest len links list listpack load
	loadex log malloc-stats master masters meet monitor myid myshardid no-evict no-touch nodes numpat numsub object pause purge
	refcount remove replicas replicate reply reset resetstat restore rewrite saveconfig segfault sentinels set set-config-epoch
	setid setinfo setname setslot setuser shardchannels shardnumsub shards slaves slots sleep stats stream tracking trackinginfo
	unblock unload unpause usage users whoami
	cancelslotmigrations capa flushslot getslotmigrations import-source migrateslots migration slot-stats syncslots`)

// redisLists contains the commands whose only arguments are a list of keys or of key-value pairs.
var redisLists = set(`del exists mget mset msetnx pfcount pfmerge psubscribe punsubscribe sdiff sinter ssubscribe subscribe sunion
	sunsubscribe touch unlink unsubscribe watch`)

// redisSecret reports whether a command's arguments can contain a password.
func redisSecret(cmd, sub []byte) bool {
	var a, b [32]byte
	s := string(lower(b[:0], sub[:min(len(sub), len(b))]))
	switch string(lower(a[:0], cmd[:min(len(cmd), len(a))])) {
	case "auth", "hello", "migrate", "acl", "sentinel":
		return true
	case "config":
		return s != "get" && s != "resetstat" && s != "rewrite" && s != "help"
	}
	return false
}

// redis emits the first command of a pipeline: its name, any subcommand, and at most two placeholders
// for the arguments.
func (l *lexer) redis() {
	cmd, sub, n := redisCommand(l.text)
	if len(cmd) == 0 {
		l.literal()
		return
	}

	var b [40]byte
	name := lower(b[:0], cmd[:min(len(cmd), len(b))])
	if !redisCommands[string(name)] {
		l.literal()
		return
	}

	l.redisWord(name)
	list := redisLists[string(name)]
	secret := redisSecret(cmd, sub)
	if script := redisScript(string(name), sub); script != nil && l.text[0] == '*' {
		l.quotedName(script)
		n = 1 // one digest for any number of keys
	}
	if redisContainers[string(name)] {
		name = lower(b[:0], sub[:min(len(sub), len(b))])
		if redisSubs[string(name)] {
			l.redisWord(name)
			n--
		}
	}

	if secret {
		return
	}
	if list {
		n = min(n, 1)
	}

	for range min(n, 2) {
		l.prev = none
		l.literal()
	}
}

var (
	scriptHash   = regexp.MustCompile(`^[0-9a-fA-F]{40}$`)
	functionName = regexp.MustCompile(`^\w{1,128}$`)
	// luaLiteral matches a long string or comment, a line comment, a string or a number. One that is not closed ends
	// with the script, because searching the rest again for each opening would take quadratic time.
	luaLiteral = regexp.MustCompile(`(?s)(--)?\[=*\[.*?(\]=*\]|$)|--[^\n]*|` +
		`'(\\.|[^'\\])*('|\\?$)|"(\\.|[^"\\])*("|\\?$)|\b\d[\w.]*`)
)

// redisScript identifies the script or function in a command's first argument, or returns nil.
func redisScript(command string, argument []byte) []byte {
	switch command {
	case "eval", "eval_ro":
		if len(argument) > 0 {
			return fmt.Appendf(nil, "lua:%016x", luaKey(argument))
		}
	case "evalsha", "evalsha_ro":
		if scriptHash.Match(argument) {
			return bytes.ToLower(argument)
		}
	case "fcall", "fcall_ro":
		return functionName.Find(argument)
	}
	return nil
}

// luaKey hashes a script without its literals, which could be guessed from a hash. It keeps the names of commands.
func luaKey(script []byte) uint64 {
	h := fnv.New64a()
	h.Write(luaLiteral.ReplaceAllFunc(script, func(literal []byte) []byte {
		if word := lower(nil, bytes.Trim(literal, `'"`)); redisCommands[string(word)] {
			return word
		}
		return []byte{'?'}
	}))
	return h.Sum64()
}

// redisWord emits a command or subcommand in upper case, as is conventional for Redis.
func (l *lexer) redisWord(w []byte) {
	l.h = mix(l.h, uint64(len(w))<<8|tagQuoted)
	l.chunks(w)
	if l.keep {
		l.writeName(bytes.ToUpper(w), false)
	}
}

// redisCommand returns the first two words and the argument count of the first command in text, which
// may be truncated.
func redisCommand(text []byte) (cmd, sub []byte, args int) {
	for len(text) > 0 {
		if text[0] != '*' {
			line, rest := redisLine(text)
			if words := redisInline(line); words.n > 0 {
				return words.first, words.second, words.n - 1
			}
			text = rest
			continue
		}

		line, rest := redisLine(text)
		n := redisNumber(line)
		if n <= 0 {
			text = rest
			continue
		}

		cmd, rest = redisBulk(rest)
		if n > 1 {
			sub, _ = redisBulk(rest)
		}
		return cmd, sub, n - 1
	}
	return nil, nil, 0
}

// redisLine splits text after its first line.
func redisLine(text []byte) (line, rest []byte) {
	k := bytes.IndexByte(text, '\n')
	if k < 0 {
		return text, nil
	}
	return bytes.TrimSuffix(text[:k], []byte("\r")), text[k+1:]
}

// redisNumber returns the number after the type byte of a RESP line, or -1.
func redisNumber(line []byte) int {
	n := 0
	if len(line) < 2 || len(line) > 10 {
		return -1
	}
	for _, c := range line[1:] {
		if classes[c] != cDigit {
			return -1
		}
		n = n*10 + int(c-'0')
	}
	return n
}

// redisBulk returns the bulk string at the start of text, or nil if it is incomplete.
func redisBulk(text []byte) (s, rest []byte) {
	if len(text) == 0 || text[0] != '$' {
		return nil, nil
	}
	line, rest := redisLine(text)
	n := redisNumber(line)
	if n < 0 || n > len(rest) {
		return nil, nil
	}
	return rest[:n], bytes.TrimPrefix(rest[n:], []byte("\r\n"))
}

type inline struct {
	first, second []byte
	n             int
}

// redisInline splits an inline command at whitespace. It ignores quotes, because they affect only
// arguments, which are never emitted.
func redisInline(line []byte) (w inline) {
	for {
		line = bytes.TrimLeft(line, " \t\r\n\x00")
		if len(line) == 0 || w.n == 3 {
			return w
		}

		k := bytes.IndexAny(line, " \t\r\n")
		if k < 0 {
			k = len(line)
		}

		w.n++
		switch w.n {
		case 1:
			w.first = line[:k]
		case 2:
			w.second = line[:k]
		}
		line = line[k:]
	}
}

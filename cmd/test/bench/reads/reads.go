// Package reads lists everything that a user waits for: each reading command of the plugin, and each page.
//
// TestBenchReads in cmd/test/scenarios times them. The tests of the plugin and of the pages fail if one is missing here.
package reads

import "strings"

// Kind selects how a read is measured, and its goal.
type Kind int

const (
	// Ordinary has a goal for one user at the usual size.
	Ordinary Kind = iota
	// Diagnosis also has it for ten users.
	Diagnosis
	// Search reads all records. It also has a goal at ten times the size.
	Search
	// Export runs once, while another user waits for Bystander.
	Export
	// Survey runs once, because it makes the database server work.
	Survey
)

// Read is a command or a page.
//
// Its texts can have placeholders. {node} is the node, and {digest} a statement of orders-0. {stored} is the number of
// records of the database cache, and {recorded} a time just after the last of them. {change} is half an hour before that.
type Read struct {
	// Request is the arguments of the plugin, or the address of a page, which starts with a slash.
	Request string
	// Shows is a regular expression that tells an answer from an error or an empty result.
	Shows string
	Kind  Kind
	// Status is the exit status of a command.
	Status int
}

// IsPage reports whether the read is a page of the web UI.
func (r Read) IsPage() bool { return strings.HasPrefix(r.Request, "/") }

// Bystander is the read of another user during a large one.
func Bystander() Read { return Read{Request: "diagnose orders-0", Shows: statement, Kind: Diagnosis} }

const (
	statement  = `select id from t\d+x`
	search     = "records --policy cache --at {recorded}"
	searchPage = "/records?namespace=default&database=cache&from={change}&to={recorded}"
	allRecords = "{stored} records match"
	experiment = "small-drill.pause-replica.pause"
)

// All returns the reads in the order of the benchmark. The exports are far apart, because the controller limits the bytes of
// large replies. So are pages that send the same query, because kubectl mooring ui keeps each reply for some seconds.
func All() []Read {
	return []Read{
		{Request: "records cache-0 --at {recorded} --limit 100000 -o csv", Shows: `records match`, Kind: Export},
		{Request: search, Shows: allRecords, Kind: Search},
		{Request: search + " --slowest", Shows: allRecords, Kind: Search},
		{Request: search + " --db-user user1 --table entity_7", Shows: `entity_7`, Kind: Search},
		{Request: search + " --trace-id 11111111111111111111111111111111", Shows: `\b0 records match`, Kind: Search},
		{Request: search + " --group-by digest", Shows: allRecords, Kind: Search},
		{Request: search + " --group-by table,user", Shows: allRecords, Kind: Search},
		// These are more groups than a search keeps apart, and the command must say so.
		{Request: search + " --group-by table,client", Shows: `(?s)` + allRecords + `.*too many groups`, Kind: Search, Status: 1},
		{Request: searchPage, Shows: `entity_\d+`, Kind: Search},

		Bystander(),
		{Request: "diagnose", Shows: `cache`, Kind: Diagnosis},
		{Request: "diagnose orders-0 --since 1d -o html", Shows: statement},
		// By chance, its last seconds can have no lookup.
		{Request: "top --once", Shows: `orders-0 +postgresql +[\d.]+`},
		{Request: "top orders-0 --since 1h", Shows: statement},
		{Request: "sessions orders-0", Shows: `orders-0|pgbench`},
		{Request: "incidents", Shows: `(?i)incident|orders`},
		{Request: "/nodes", Shows: `{node}`},
		{Request: "/instances/default/orders-0", Shows: statement},
		{Request: "/instances/default/orders-0?since=1d", Shows: statement},
		{Request: "/instances/default/orders-0/statements/{digest}", Shows: `t\d+x`},
		{Request: "/databases/default/cache", Shows: `cache-15`},
		{Request: "/databases/default/orders/statements/{digest}", Shows: `t\d+x`},
		{Request: "compare orders --change {change} --since 20m", Shows: `orders`},
		{Request: "/databases/default/orders/compare?change={change}&since=20m", Shows: `Export`},
		{Request: "/instances/default/orders-0/compare?change={change}&since=20m", Shows: `Export`},

		{Request: "query-plan orders-0 {digest}", Shows: `Seq Scan`},
		{Request: "inspect", Shows: `orders`},
		{Request: "inspect --audit --policy orders", Shows: `primary-keys`, Kind: Survey},
		{Request: "inspect --audit --policy orders --cached", Shows: `primary-keys`},
		{Request: "/inspection?namespace=default", Shows: `primary-keys`},
		{Request: "index-plan --policy orders --cached", Shows: `orders`},
		{Request: "/databases/default/orders/indexes", Shows: `Index plan`},
		{Request: "login orders --check", Shows: `plans +works`},

		{Request: "capacity", Shows: `orders`},
		{Request: "capacity orders-1 --memory 1Gi", Shows: `fits`},
		{Request: "capacity --without each", Shows: `no member remains`, Status: 1},
		{Request: "advise", Shows: `advice`},
		{Request: "numa", Shows: `{node}`},
		{Request: "/capacity", Shows: `orders`},
		{Request: "/capacity/fit?pod=orders-1&memory=1Gi", Shows: `fits`},
		{Request: "/capacity/loss", Shows: `{node}`},
		{Request: "/instances/default/orders-0/numa", Shows: `orders-0`},
		{Request: "/nodes/{node}", Shows: `orders-0`},

		{Request: "/", Shows: `cache`},
		{Request: "status", Shows: `(?i)agent`},
		{Request: "doctor", Shows: `{node}|1 node`},
		{Request: "instances", Shows: `cache-15`},
		{Request: "get policies", Shows: `orders`},
		{Request: "describe instance orders-0", Shows: `postgresql`},
		{Request: "adopt", Shows: `(?i)polic`},

		{Request: "chaos templates --policy orders", Shows: `replica-behind`},
		{Request: "explain ../../../deploy/scenarios/replica-behind.yaml --policy orders", Shows: `replica`},
		{Request: "chaos import -f ../../mooringctl/importer/testdata/mesh-delay.yaml --policy orders", Shows: `ChaosExperiment`},
		{Request: "chaos list", Shows: `pause`},
		{Request: "chaos report " + experiment, Shows: `freeze`},
		{Request: "chaos compare " + experiment + " " + experiment, Shows: `pause`},
		{Request: "wait experiment " + experiment, Shows: `pause`},
		{Request: "chaos workflow list", Shows: `small-drill`},
		{Request: "chaos workflow report small-drill", Shows: `pause-replica`},
		{Request: "chaos workflow watch small-drill", Shows: `pause-replica`},
		{Request: "/experiments", Shows: `pause`},
		{Request: "/experiments/default/" + experiment, Shows: `Verdict`},
		{Request: "/reports", Shows: `small-drill`},
		{Request: "/reports/default/" + experiment + "/html", Shows: `freeze`},
		{Request: "/reports/default/" + experiment + "/beside/" + experiment, Shows: `pause`},
		{Request: "/drills/default/small-drill/html", Shows: `pause-replica`},

		{Request: searchPage + "&export=csv", Shows: allRecords + ", of which 100000 are shown", Kind: Export},
	}
}

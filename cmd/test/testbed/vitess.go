package testbed

import (
	"cmp"
	"fmt"
	"os/exec"
	"strings"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

const (
	// Keyspace is the only keyspace of a Vitess cluster.
	Keyspace = "shop"
	// VitessWebPort serves /debug/vars in the pods of vtgate and the tablets.
	VitessWebPort = "15000"

	vitessGRPCPort = "15999"
	topologyPort   = "2379"
	vitessCell     = "zone1"
	mysqlctlSocket = "/data/mysqlctl.sock"

	vtgateTLS = " --mysql-server-require-secure-transport --mysql-server-ssl-cert " + certFile +
		" --mysql-server-ssl-key " + keyFile
	// vttabletTLS encrypts replication. The other accounts use the Unix socket.
	vttabletTLS = " --db-ssl-mode required --db-{allprivs,app,appdebug,dba,filtered}-use-ssl=false"
	// tabletOptions let several servers share a small machine.
	tabletOptions = "--innodb-buffer-pool-size=64M --innodb-redo-log-capacity=16M --innodb-use-native-aio=0 --mysqlx=OFF"
)

var (
	vitessRelease = software{"servers/vitess", "vitess"}
	etcdRelease   = software{"control", "vitess"}
	vitessShards  = []struct{ keyRange, label string }{{"-80", "x-80"}, {"80-", "80-x"}}
)

// Vitess is a running Vitess cluster. Its members are the MySQL servers of the tablets, and its gateway is vtgate.
type Vitess struct {
	*Sharded
	bed          *Bed
	name         string
	etcd, vtctld *Pod
}

// Vitess starts Vitess 24 on MySQL 8.4 with the shards -80 and 80-, and with the labels of Vitess Operator. A member's
// pod has the containers mysqld and vttablet, with 1Gi each by default, and its Args go to vttablet. The administrator
// is "root". TLS covers the MySQL protocol over TCP, but not gRPC.
func (b *Bed) Vitess(name string, l Layout) *Vitess {
	b.T.Helper()
	v := &Vitess{bed: b, name: name}
	v.startTopology(l.auxiliary(Spec{}))
	v.Sharded = b.startShards(name, l, len(vitessShards), v.startTablet)
	for shard, copies := range v.Shards {
		for index := range copies {
			v.await("PingTablet", TabletAlias(shard, index))
		}
		primary := TabletAlias(shard, 0)
		v.await("PlannedReparentShard", "--new-primary", primary, Keyspace+"/"+vitessShards[shard].keyRange)
		v.Ctl("ExecuteMultiFetchAsDBA", primary, mysqlAccounts)
		for _, db := range copies {
			db.AwaitUp()
		}
	}

	v.startGateway(l.auxiliary(l.Gateway))
	return v
}

// CreateTable creates a table that is sharded by a hash of its column "id".
func (v *Vitess) CreateTable(table, columns string) {
	v.bed.T.Helper()
	v.Ctl("ApplySchema", "--sql", fmt.Sprintf("CREATE TABLE %s (%s)", table, columns), Keyspace)
	v.Ctl("ApplyVSchema", "--sql", fmt.Sprintf("ALTER VSCHEMA ON %s ADD VINDEX xxhash(id) USING xxhash", table), Keyspace)
	v.Gateway.Await("xxhash", "SHOW VSCHEMA VINDEXES ON "+Keyspace+"."+table)
	v.Gateway.Await("^0$", "SELECT count(*) FROM "+table)
}

// TabletAlias returns the name of a member for Ctl.
func TabletAlias(shard, index int) string { return vitessCell + "-" + tabletUID(shard, index) }

func tabletUID(shard, index int) string { return fmt.Sprintf("%d%02d", 1+shard, index) }

// Ctl runs vtctldclient.
func (v *Vitess) Ctl(args ...string) string {
	v.bed.T.Helper()
	out, err := v.try(args)
	v.bed.check(err)
	return out
}

func (v *Vitess) try(args []string) (string, error) {
	args = append([]string{"--server", v.vtctld.IP() + ":" + vitessGRPCPort}, args...)
	return rig.Run(exec.CommandContext(v.bed.T.Context(), rig.Cached(vitessRelease.cached, "bin/vtctldclient"), args...))
}

func (v *Vitess) await(args ...string) {
	v.bed.T.Helper()
	v.bed.Eventually("vtctldclient "+strings.Join(args, " "), func(c *assert.CollectT) {
		_, err := v.try(args)
		assert.NoError(c, err)
	})
}

func (v *Vitess) startTopology(s Spec) {
	b := v.bed
	etcd := fmt.Sprintf("exec %s/usr/bin/etcd --data-dir /data/db --unsafe-no-fsync "+
		"--{listen,advertise}-client-urls=http://$POD_IP:%s", etcdRelease.dir(), topologyPort)
	v.etcd = b.StartPod(v.name+"-etcd-1", resolveOwnName+etcd, v.component("etcd", b.withSoftware(s, etcdRelease)))
	v.vtctld = b.StartPod(v.name+"-vtctld-0", v.serverScript("vtctld", "grpc-vtctld"), v.component("vtctld", s))
	v.await("GetCellInfoNames")
	v.Ctl("AddCellInfo", "--root", "/"+vitessCell, "--server-address", v.etcd.IP()+":"+topologyPort, vitessCell)
	v.Ctl("CreateKeyspace", "--durability-policy", "none", Keyspace)
	v.Ctl("ApplyVSchema", "--vschema", `{"sharded": true}`, Keyspace)
}

func (v *Vitess) startTablet(shard, index int, s Spec) *Database {
	uid := tabletUID(shard, index)
	alias := TabletAlias(shard, index)
	pod := v.name + "-vttablet-" + alias
	options := strings.ReplaceAll("[mysqld] "+tabletOptions+s.ifTLS(mysqlTLS), " --", "\n")
	v.bed.check(writeFiles(v.bed.Volume(pod), map[string][]byte{"extra.cnf": []byte(options + "\n")}))

	vttablet := "until [ -S " + mysqlctlSocket + " ]; do sleep 0.5; done; " +
		v.serverScript("vttablet", "grpc-queryservice,grpc-tabletmanager,grpc-updatestream") +
		" --tablet-path " + alias + " --tablet-hostname $POD_IP --mysqlctl-socket " + mysqlctlSocket +
		" --init-keyspace " + Keyspace + " --init-shard=" + vitessShards[shard].keyRange + " --init-tablet-type replica" +
		" --heartbeat-enable --health-check-interval 5s" + s.ifTLS(vttabletTLS) + " " + s.Args
	s.Args = ""
	s.Memory = cmp.Or(s.Memory, "1Gi")
	s = s.managed("mysqld", labels.Set{
		"planetscale.com/cell": vitessCell, "planetscale.com/keyspace": Keyspace,
		"planetscale.com/shard": vitessShards[shard].label, "planetscale.com/tablet-type": "replica",
		"planetscale.com/tablet-uid": uid, "planetscale.com/tablet-index": fmt.Sprint(1 + index),
	})
	// This runs after component has named the first container, and before it is renamed.
	s = s.withEdit(func(p *corev1.Pod) {
		second := p.Spec.Containers[0].DeepCopy()
		second.Command = []string{"bash", "-c", vttablet}
		p.Spec.Containers = append(p.Spec.Containers, *second)
	})
	// After a crash, the process IDs in these files can belong to other processes of the new container.
	mysqld := "rm -f /data/vt_*/mysql.{pid,sock.lock}; " +
		vitessScript("mysqlctld") + " --tablet-uid " + uid + " --socket-file " + mysqlctlSocket
	return v.bed.startDatabase(pod, mysqld, v.component("vttablet", s), mysqlClient, mysqlPort)
}

func (v *Vitess) startGateway(s Spec) {
	script := v.serverScript("vtgate", "grpc-vtgateservice") + s.ifTLS(vtgateTLS) +
		fmt.Sprintf(" --cell %s --cells-to-watch %[1]s --mysql-server-port %d", vitessCell, mysqlPort) +
		" --tablet-types-to-wait PRIMARY --mysql-auth-server-impl none --enable-buffer"
	v.Gateway = v.bed.startDatabase(v.name+"-vtgate-0", script, v.component("vtgate", s), mysqlClient, mysqlPort).AwaitUp()
}

func (v *Vitess) component(name string, s Spec) Spec {
	s = v.bed.withSoftware(s, vitessRelease, mysqlRelease)
	return s.managed(name, labels.Set{"planetscale.com/cluster": v.name, "planetscale.com/component": name})
}

// serverScript runs a program that uses the topology and offers gRPC services.
func (v *Vitess) serverScript(program, services string) string {
	return vitessScript(program) + " --port " + VitessWebPort + " --grpc-port " + vitessGRPCPort +
		" --service-map " + services + " --topo-implementation etcd2 --topo-global-root /global" +
		" --topo-global-server-address " + v.etcd.IP() + ":" + topologyPort
}

// vitessScript runs a program as the user mysql, because Vitess refuses to run as root.
func vitessScript(program string) string {
	return resolveOwnName + "chown mysql /data; " +
		"export USER=mysql HOME=/data VTROOT=/data VTDATAROOT=/data EXTRA_MY_CNF=/data/extra.cnf " +
		"VT_MYSQL_ROOT=" + mysqlRelease.dir() + "; " +
		"exec setpriv --reuid mysql --regid mysql --clear-groups " + vitessRelease.dir() + "/bin/" + program
}

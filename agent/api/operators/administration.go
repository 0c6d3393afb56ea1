package operators

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// Administration says where an operator keeps what a DBA would otherwise change in the server, and its backups.
type Administration struct {
	// Sources names the places in the operator's resource. The keys are "settings", "accounts", "allowlist", and the
	// names of settings that have a place of their own.
	Sources map[string]string
	// Accounts are those that the operator creates for itself. * stands for any characters.
	Accounts []string
	// Backups is empty if Mooring cannot read the operator's backups. BackupLabel is the pod label whose value they
	// refer to, and Schedule completes the sentence "To take backups, ...".
	Backups     []BackupKind
	BackupLabel string
	Schedule    string
	// ClusterInPodName is true if pods are named CLUSTER-COMPONENT-ORDINAL, and BackupLabel can have another value.
	ClusterInPodName bool
	// Archives is set if the operator's archive command succeeds without storing the log, unless the resource of
	// Rollout.Phase has a value at one of these paths.
	Archives []string
}

// BackupKind describes a resource that stands for one backup. Paths are JSONPath expressions without braces.
type BackupKind struct {
	Group, Kind, Resource string
	// Cluster has the paths at which different releases name the database cluster.
	Cluster []string
	// Namespace is the path of the cluster's namespace, if a backup can be in another one.
	Namespace string
	// ClusterKind is the path of that cluster's kind, if a backup can also refer to another kind than OwnKind.
	ClusterKind string
	OwnKind     string
	// Labels must have the same values on the backup and on the pods.
	Labels []string
	// Logs recognizes the objects that copy only the log. They complete when they are stopped, and restore nothing alone.
	Logs Labels
	// Phase is the path of the result. Any value that is not listed means that the backup has not ended.
	Phase             string
	Succeeded, Failed []string
	// Reason is an optional second path for the values in Failed.
	Reason string
	// Repeating has the phases in which a scheduled object runs again, and no longer shows its previous result.
	Repeating []string
	// Idle has the phases in which an object without a result does no work.
	Idle []string
	// Mode is the path of a field that is "log" if the object copies the log for as long as it exists.
	Mode string
	// Ended is the path of the time. If it is absent, the creation of the object counts.
	Ended string
	// Started is the path of a schedule's latest run, if an earlier failure can hide that run's result.
	Started string
	// Filters has the fields that can leave a part of the database out.
	Filters []BackupFilter
	// Profiles is set if a backup can take its fields from the resource of its cluster.
	Profiles *BackupProfiles
}

// BackupFilter is a field that restricts a backup if any of its values matches a pattern of Partial, and is not one
// of Whole. In a pattern, * matches any text.
type BackupFilter struct {
	Path    string
	Partial []string
	Whole   []string
}

// BackupProfiles describes the named profiles in spec.backupProfiles of a cluster. A backup has the name of one in
// spec.backupProfileName, or its own in spec.backupProfile.
type BackupProfiles struct {
	Kind     string
	Resource string
}

// filterBy returns a filter that restricts a backup with any value except the given ones.
func filterBy(path string, whole ...string) BackupFilter {
	return BackupFilter{Path: path, Partial: []string{"*"}, Whole: whole}
}

var xtraBackupFilters = []BackupFilter{{Path: ".spec.containerOptions.args.xtrabackup[*]", Partial: []string{"--databases*", "--tables*"}}}

// dumpInstanceFilters returns the options of MySQL Shell that omit rows or definitions.
func dumpInstanceFilters() (all []BackupFilter) {
	for _, option := range []string{
		"includeSchemas[*]", "includeTables[*]", "excludeSchemas[*]", "excludeTables[*]", "where.*", "partitions.*",
		"ddlOnly", "dataOnly", "dryRun",
	} {
		all = append(all, filterBy(".spec.backupProfile.dumpInstance.dumpOptions."+option, "false"))
	}
	return all
}

const completeCondition = `.status.conditions[?(@.type=="Complete")]`

var (
	cloudNativePG = Administration{
		Sources: map[string]string{
			"settings":                  "spec.postgresql.parameters of the Cluster",
			"synchronous_standby_names": "spec.postgresql.synchronous of the Cluster",
			"shared_preload_libraries":  "spec.postgresql.shared_preload_libraries of the Cluster",
			"allowlist":                 "spec.postgresql.pg_hba of the Cluster",
			"accounts":                  "spec.managed.roles of the Cluster",
		},
		Accounts: []string{"streaming_replica", "cnpg_pooler_pgbouncer", "cnpg_metrics_exporter"},
		Backups: []BackupKind{{
			Group: "postgresql.cnpg.io", Kind: "Backup", Resource: "backups", Cluster: []string{".spec.cluster.name"},
			Phase: ".status.phase", Succeeded: []string{"completed"},
			Failed: []string{"failed", "walArchivingFailing", "invalid backup definition"}, Ended: ".status.stoppedAt",
		}},
		BackupLabel: "cnpg.io/cluster", Schedule: "create a ScheduledBackup for the Cluster",
		Archives: []string{".spec.backup.barmanObjectStore.destinationPath", ".spec.plugins[?(@.isWALArchiver==true)].name"},
	}
	zalando = Administration{
		Sources: map[string]string{
			"settings":                  "spec.postgresql.parameters of the postgresql resource",
			"synchronous_standby_names": "spec.patroni.synchronous_mode of the postgresql resource",
			"allowlist":                 "spec.patroni.pg_hba of the postgresql resource",
			"accounts":                  "spec.users of the postgresql resource",
		},
		Accounts: []string{"standby", "pooler"},
	}
	// Crunchy PGO has the same pods as Percona's operator, but no object for a backup.
	crunchy = Administration{
		Sources: map[string]string{
			"settings":                  "spec.patroni.dynamicConfiguration of the PostgresCluster or PerconaPGCluster",
			"synchronous_standby_names": "synchronous_mode in spec.patroni.dynamicConfiguration",
			"allowlist":                 "postgresql.pg_hba in spec.patroni.dynamicConfiguration",
			"accounts":                  "spec.users of the PostgresCluster or PerconaPGCluster",
		},
		Accounts: []string{"_crunchyrepl", "_crunchypgbouncer", "ccp_monitoring"},
		Backups: []BackupKind{{
			Group: "pgv2.percona.com", Kind: "PerconaPGBackup", Resource: "perconapgbackups", Cluster: []string{".spec.pgCluster"},
			Phase: ".status.state", Succeeded: []string{"Succeeded"}, Failed: []string{"Failed"}, Ended: ".status.completed",
		}},
		BackupLabel: "postgres-operator.crunchydata.com/cluster", Schedule: "set schedules in spec.backups.pgbackrest.repos",
	}
	perconaXtraDB = Administration{
		Sources:  map[string]string{"settings": "spec.pxc.configuration of the PerconaXtraDBCluster"},
		Accounts: []string{"operator", "monitor", "xtrabackup", "replication", "proxyadmin", "clustercheck"},
		Backups: []BackupKind{{
			Group: "pxc.percona.com", Kind: "PerconaXtraDBClusterBackup", Resource: "perconaxtradbclusterbackups",
			Cluster: []string{".spec.pxcCluster"},
			Phase:   ".status.state", Succeeded: []string{"Succeeded"}, Failed: []string{"Failed"}, Ended: ".status.completed",
			Filters: xtraBackupFilters,
		}},
		BackupLabel: instance, Schedule: "set spec.backup.schedule of the PerconaXtraDBCluster",
	}
	perconaMySQL = Administration{
		Sources:  map[string]string{"settings": "spec.mysql.configuration of the PerconaServerMySQL"},
		Accounts: []string{"operator", "monitor", "xtrabackup", "replication", "orchestrator", "heartbeat", "clusterset", "configurator"},
		Backups: []BackupKind{{
			Group: "ps.percona.com", Kind: "PerconaServerMySQLBackup", Resource: "perconaservermysqlbackups",
			Cluster: []string{".spec.clusterName"},
			Phase:   ".status.state", Succeeded: []string{"Succeeded"}, Failed: []string{"Failed", "Error"}, Ended: ".status.completed",
			Filters: xtraBackupFilters,
		}},
		BackupLabel: instance, Schedule: "set spec.backup.schedule of the PerconaServerMySQL",
	}
	oracleMySQL = Administration{
		Sources:  map[string]string{"settings": "spec.mycnf of the InnoDBCluster"},
		Accounts: []string{"mysqladmin", "mysqladmin-*", "mysqlbackup", "mysqlrouter", "mysqlrouter-*", "mysqlhealthchecker", "localroot"},
		Backups: []BackupKind{{
			Group: "mysql.oracle.com", Kind: "MySQLBackup", Resource: "mysqlbackups", Cluster: []string{".spec.clusterName"},
			Phase: ".status.status", Succeeded: []string{"Completed"}, Failed: []string{"Error"}, Ended: ".status.completionTime",
			Filters:  dumpInstanceFilters(),
			Profiles: &BackupProfiles{Kind: "InnoDBCluster", Resource: "innodbclusters"},
		}},
		BackupLabel: "mysql.oracle.com/cluster", Schedule: "set spec.backupSchedules of the InnoDBCluster",
	}
	mariaDBOperator = Administration{
		Sources:     map[string]string{"settings": "spec.myCnf of the MariaDB", "accounts": "its User and Grant resources"},
		Accounts:    []string{"repl"},
		Backups:     []BackupKind{mariaDBBackup("Backup", "backups"), mariaDBBackup("PhysicalBackup", "physicalbackups")},
		BackupLabel: instance, Schedule: "create a PhysicalBackup or Backup with spec.schedule",
	}
	// A VitessBackup exists only for what is in the storage, so failures are not visible.
	vitess = Administration{
		Sources:  map[string]string{"settings": "mysqld.configOverrides of the tablet pool in the VitessCluster"},
		Accounts: []string{"vt_dba", "vt_app", "vt_appdebug", "vt_allprivs", "vt_repl", "vt_filtered", "vt_monitoring"},
		Backups: []BackupKind{{
			Group: "planetscale.com", Kind: "VitessBackup", Resource: "vitessbackups",
			Labels: []string{"planetscale.com/cluster", "planetscale.com/keyspace", "planetscale.com/shard"},
			Phase:  ".status.complete", Succeeded: []string{"true"}, Ended: ".status.startTime",
		}},
		BackupLabel: "planetscale.com/cluster", Schedule: "set spec.backup.schedules of the VitessCluster",
	}
	kubeBlocks = Administration{
		Sources: map[string]string{"settings": "an OpsRequest of type Reconfiguring"},
		Accounts: []string{
			"kbadmin", "kbdataprotection", "kbprobe", "kbmonitoring", "kbreplicator", "proxysql",
		},
		Backups: []BackupKind{{
			Group: "dataprotection.kubeblocks.io", Kind: "Backup", Resource: "backups", Labels: []string{instance},
			Phase: ".status.phase", Succeeded: []string{"Completed"}, Failed: []string{"Failed"}, Ended: ".status.completionTimestamp",
			Idle:    []string{"Deleting"},
			Logs:    Labels{"dataprotection.kubeblocks.io/backup-type": "Continuous"},
			Filters: []BackupFilter{{Path: `.metadata.labels.dataprotection\.kubeblocks\.io/backup-type`, Partial: []string{"Selective"}}},
		}},
		BackupLabel: instance, Schedule: "enable spec.backup of the Cluster",
	}
	perconaMongoDB = Administration{
		Sources: map[string]string{
			"settings": "the configuration of its replica set in the PerconaServerMongoDB",
			"accounts": "spec.users of the PerconaServerMongoDB",
		},
		Accounts: []string{"backup", "clusterAdmin", "clusterMonitor", "userAdmin", "databaseAdmin"},
		Backups: []BackupKind{{
			Group: "psmdb.percona.com", Kind: "PerconaServerMongoDBBackup", Resource: "perconaservermongodbbackups",
			Cluster: []string{".spec.clusterName", ".spec.psmdbCluster"},
			Phase:   ".status.state", Succeeded: []string{"ready"}, Failed: []string{"error", "rejected"}, Ended: ".status.completed",
		}},
		BackupLabel: instance, Schedule: "set spec.backup.tasks of the PerconaServerMongoDB",
	}
	spotahome = Administration{Sources: map[string]string{"settings": "spec.redis.customConfig of the RedisFailover"}}
	opsTree   = Administration{Sources: map[string]string{"settings": "spec.redisConfig of its resource"}}
)

// mariaDBBackup reads the message, because the condition is also true for a job that has failed, and a CronJob that has
// failed has the reason CronJobScheduled. Other failures have their error as the message.
func mariaDBBackup(kind, resource string) BackupKind {
	return BackupKind{
		Group: "k8s.mariadb.com", Kind: kind, Resource: resource, Cluster: []string{".spec.mariaDbRef.name"},
		ClusterKind: ".spec.mariaDbRef.kind", OwnKind: "MariaDB",
		Phase: completeCondition + ".message", Succeeded: []string{"Success"}, Failed: []string{"Failed", "SnapshotFailed"},
		Reason: completeCondition + ".reason", Repeating: []string{"Running", "In progress"},
		Ended: completeCondition + ".lastTransitionTime",
		// A PhysicalBackup stays failed as long as any failed Job is retained.
		Started: ".status.lastScheduleTime",
		Filters: []BackupFilter{
			filterBy(".spec.databases[*]"),
			filterBy(".spec.tables[*]"),
			{
				Path: ".spec.args[*]",
				Partial: []string{
					"--no-data", "-d", "--no-create-info", "--where*", "--databases*", "--tables*", "--ignore-table*", "--ignore-database*",
				},
				Whole: []string{"--ignore-table=mysql.global_priv"},
			},
		},
	}
}

// tidbOperator has no source of settings, because TiDB stores its global variables itself.
func tidbOperator(group, label string) Administration {
	return Administration{
		Backups: []BackupKind{{
			Group:     group,
			Kind:      "Backup",
			Resource:  "backups",
			Cluster:   []string{".spec.br.cluster"},
			Namespace: ".spec.br.clusterNamespace",
			Phase:     ".status.phase",
			Succeeded: []string{"Complete"},
			Failed:    []string{"Failed", "Invalid"},
			Ended:     ".status.timeCompleted",
			Idle:      []string{"Clean", "CleanFailed"},
			Mode:      ".spec.backupMode",
			Filters: []BackupFilter{
				filterBy(".spec.tableFilter[*]", "*.*", "!mysql.*", "!sys.*"),
				filterBy(".spec.br.db"),
				filterBy(".spec.br.table"),
				filterBy(".spec.backupType", "full"),
				{Path: ".spec.backupMode", Partial: []string{"log"}},
				{Path: ".spec.br.options[*]", Partial: []string{"--filter*", "-f*", "--db*", "--table=*", "--table"}},
			},
		}},
		BackupLabel: label, Schedule: "create a BackupSchedule",
		// In version 1, pods inherit the instance label of their TidbCluster.
		ClusterInPodName: label == instance,
	}
}

// BackupName returns the name by which backups refer to a pod's cluster.
func (a Administration) BackupName(pod *corev1.Pod) string {
	end := strings.LastIndex(pod.Name, "-"+pod.Labels[component]+"-")
	if a.ClusterInPodName && end > 0 {
		return pod.Name[:end]
	}
	return pod.Labels[a.BackupLabel]
}

package catalog

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// listed has the names of the settings that are read. None can hold a secret, as a command or a connection string can.
type listed struct {
	// shared should be equal on all members. own follow a member's role or place.
	shared, own []string
}

func list(shared, own string) listed { return listed{strings.Fields(shared), strings.Fields(own)} }

var mysqlList = list(`
	auto_increment_increment autocommit binlog_expire_logs_seconds binlog_format binlog_row_image character_set_server
	collation_server default_storage_engine enforce_gtid_consistency event_scheduler expire_logs_days explicit_defaults_for_timestamp
	foreign_key_checks general_log gtid_mode gtid_strict_mode innodb_autoinc_lock_mode innodb_buffer_pool_size innodb_doublewrite
	innodb_file_per_table innodb_flush_log_at_trx_commit innodb_flush_method innodb_force_recovery innodb_io_capacity
	innodb_io_capacity_max innodb_lock_wait_timeout innodb_log_buffer_size innodb_log_file_size innodb_page_size
	innodb_redo_log_capacity innodb_stats_auto_recalc innodb_stats_persistent innodb_strict_mode innodb_thread_concurrency
	innodb_adaptive_hash_index net_read_timeout net_write_timeout
	interactive_timeout join_buffer_size key_buffer_size local_infile lock_wait_timeout log_bin log_bin_trust_function_creators
	log_slave_updates long_query_time lower_case_table_names max_allowed_packet max_binlog_size max_connect_errors max_connections
	max_heap_table_size max_prepared_stmt_count open_files_limit optimizer_switch performance_schema query_cache_size
	query_cache_type read_buffer_size read_rnd_buffer_size require_secure_transport skip_name_resolve slave_exec_mode
	slave_parallel_threads slave_parallel_workers slave_skip_errors slow_query_log sort_buffer_size sql_mode sql_require_primary_key
	sync_binlog table_definition_cache table_open_cache thread_cache_size time_zone tls_version tmp_table_size transaction_isolation
	tx_isolation unique_checks userstat wait_timeout wsrep_on wsrep_provider have_ssl innodb_checksum_algorithm partial_revokes`, `
	group_replication_group_name read_only rpl_semi_sync_master_enabled rpl_semi_sync_source_enabled ssl_cert super_read_only`)

var listedSettings = map[state.Engine]listed{
	state.PostgreSQL: list(`
		archive_mode archive_timeout autovacuum autovacuum_analyze_scale_factor autovacuum_freeze_max_age autovacuum_max_workers
		autovacuum_vacuum_cost_limit autovacuum_vacuum_scale_factor autovacuum_work_mem checkpoint_completion_target
		checkpoint_timeout data_checksums DateStyle deadlock_timeout default_statistics_target default_transaction_isolation
		effective_cache_size effective_io_concurrency enable_bitmapscan enable_hashjoin enable_indexscan enable_mergejoin
		enable_nestloop enable_seqscan fsync full_page_writes hot_standby hot_standby_feedback huge_pages
		idle_in_transaction_session_timeout jit log_checkpoints log_connections log_lock_waits log_min_duration_statement
		log_statement maintenance_work_mem max_connections max_locks_per_transaction max_parallel_workers
		max_parallel_workers_per_gather max_prepared_transactions max_replication_slots max_slot_wal_keep_size
		max_standby_streaming_delay max_wal_senders max_wal_size max_worker_processes min_wal_size password_encryption
		random_page_cost shared_buffers shared_preload_libraries ssl ssl_min_protocol_version standard_conforming_strings
		synchronous_commit temp_buffers temp_file_limit TimeZone track_counts wal_buffers wal_compression wal_keep_size wal_level
		wal_log_hints wal_sync_method work_mem`, `
		default_transaction_read_only recovery_min_apply_delay synchronous_standby_names`),
	state.MySQL:   mysqlList,
	state.MariaDB: mysqlList,
	// TiDB accepts most of MySQL's variables, and ignores them.
	state.TiDB: list(`
		autocommit character_set_server collation_server foreign_key_checks innodb_lock_wait_timeout max_allowed_packet
		max_connections require_secure_transport sql_mode sql_require_primary_key tidb_constraint_check_in_place
		tidb_enable_1pc tidb_enable_async_commit tidb_enable_auto_analyze tidb_enable_batch_dml tidb_enable_collect_execution_info
		tidb_enable_prepared_plan_cache tidb_enable_slow_log tidb_gc_enable tidb_gc_life_time tidb_general_log tidb_mem_oom_action
		tidb_mem_quota_query tidb_server_memory_limit tidb_slow_log_threshold tidb_txn_mode time_zone transaction_isolation
		wait_timeout`, ""),
	state.Redis: list(`
		activedefrag appendfsync appendonly client-output-buffer-limit cluster-enabled cluster-node-timeout
		cluster-require-full-coverage databases hz io-threads lazyfree-lazy-eviction maxclients maxmemory maxmemory-policy
		min-replicas-max-lag min-replicas-to-write no-appendfsync-on-rewrite notify-keyspace-events protected-mode
		repl-backlog-size repl-diskless-sync repl-timeout replica-read-only save slowlog-log-slower-than
		stop-writes-on-bgsave-error tcp-keepalive timeout`, "replica-priority"),
	// Names with a dot are options, or parts of the replica set's configuration. The others are parameters.
	state.MongoDB: list(`
		cursorTimeoutMillis enableFlowControl enableLocalhostAuthBypass enableTestCommands journalCommitInterval logLevel
		notablescan syncdelay transactionLifetimeLimitSeconds ttlMonitorEnabled net.maxIncomingConnections net.tls.mode
		operationProfiling.mode operationProfiling.slowOpThresholdMs security.authorization storage.engine storage.journal.enabled
		storage.wiredTiger.engineConfig.cacheSizeGB replication.defaultWriteConcern
		replication.writeConcernMajorityJournalDefault`, "replication.replSetName"),
}

var (
	settingName = regexp.MustCompile(`^[A-Za-z][\w.]{0,63}$`)
	// A password can look like a number.
	secretName = regexp.MustCompile(`(?i)pass(word|wd|phrase)?$|pwd|secret|token|auth$|credential|_key$|wsrep_sst`)
)

func (s *survey) listedNames() []string {
	return slices.Concat(listedSettings[s.Engine].shared, listedSettings[s.Engine].own)
}

// moreNames returns the names of MoreSettings that may be sent. The server returns only numbers and keywords of them.
func (s *survey) moreNames() []string {
	return slices.DeleteFunc(slices.Clone(s.MoreSettings), func(name string) bool {
		return !settingName.MatchString(name) || secretName.MatchString(name)
	})
}

func (s *survey) addSetting(name string, x Setting) {
	const maxValue = 2 << 10
	x.Value = state.Truncate(strings.ToValidUTF8(x.Value, "?"), maxValue, "…")
	x.Own = slices.Contains(listedSettings[s.Engine].own, name)
	s.Facts.Settings[name] = x
}

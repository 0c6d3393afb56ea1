-- Creates the account for active probes on MySQL and MariaDB. For TiDB, use tidb.sql.
-- Replace the password, and run this on the primary.
-- "localhost" matches the Unix socket, which the agent prefers. If the policy requires TLS or the server has no
-- socket, also create the account for '127.0.0.1' and '::1'.
-- The agent retries a rejected password only once, so one incorrect Secret does not reach a FAILED_LOGIN_ATTEMPTS
-- of 3. A value of 5 tolerates two incorrect Secrets.
SET @password = 'choose one';
SET @statement = IF(@password IN ('', CONCAT('choose', ' one')), 'Error: set your own password in this script',
  CONCAT('CREATE USER mooring@localhost IDENTIFIED BY ', QUOTE(@password), ' WITH MAX_USER_CONNECTIONS 2'));
PREPARE create_account FROM @statement;
EXECUTE create_account;
SET @password = NULL, @statement = NULL;
-- Choose the replication grants for your server. Without them, the agent cannot rule out that a writable server is a
-- replica, so it reports no role and writes no heartbeat.
-- For MySQL, and MariaDB before 10.5:
GRANT REPLICATION CLIENT ON *.* TO mooring@localhost;
-- For Group Replication and InnoDB Cluster, also add:
-- GRANT SELECT ON performance_schema.replication_group_members TO mooring@localhost;
-- GRANT SELECT ON performance_schema.replication_applier_status_by_worker TO mooring@localhost;
-- For MariaDB 10.5 and later, use this instead:
-- GRANT REPLICA MONITOR ON *.* TO mooring@localhost;

-- To identify blocking sessions. PROCESS also lets the account read the statements of other sessions.
GRANT PROCESS ON *.* TO mooring@localhost;
-- For metadata locks in MySQL, and in MariaDB 10.5 and later:
-- GRANT SELECT ON performance_schema.threads TO mooring@localhost;
-- GRANT SELECT ON performance_schema.metadata_locks TO mooring@localhost;
-- For MySQL 8.0 and later, also add:
-- GRANT SELECT ON performance_schema.data_lock_waits TO mooring@localhost;
-- GRANT SELECT ON performance_schema.events_statements_current TO mooring@localhost;

-- To explain why a statement is expensive:
-- GRANT SELECT ON performance_schema.events_statements_summary_by_digest TO mooring@localhost;
-- GRANT SELECT ON performance_schema.prepared_statements_instances TO mooring@localhost;
-- Together with performance_schema.threads, prepared_statements_instances also identifies statements that were
-- prepared before the agent started.
-- To count errors on TLS connections that the agent cannot read. The second view requires MySQL 8.0:
-- GRANT SELECT ON performance_schema.events_statements_summary_global_by_event_name TO mooring@localhost;
-- GRANT SELECT ON performance_schema.events_errors_summary_global_by_error TO mooring@localhost;

-- For the fault query-burst, raise MAX_USER_CONNECTIONS to its number of sessions plus one.
-- Required only for the fault table-lock, which also uses PROCESS to count the waiting sessions:
-- GRANT SELECT, LOCK TABLES ON shop.* TO mooring@localhost;
-- With "blocks: All", also add this, so that the agent can verify that no trigger extends the lock:
-- GRANT TRIGGER ON shop.* TO mooring@localhost;

-- Required only for the heartbeat (write mode Replicated).
CREATE DATABASE mooring;
CREATE TABLE mooring.heartbeat (
  id varchar(255) PRIMARY KEY,
  ts timestamp(6) NOT NULL DEFAULT current_timestamp(6),
  seq bigint unsigned NOT NULL
) ENGINE=InnoDB;
GRANT SELECT, INSERT, UPDATE ON mooring.heartbeat TO mooring@localhost;

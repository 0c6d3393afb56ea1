-- Creates the account for active probes on TiDB. Replace the password, and run this on any server.
-- The probe connects over TCP on loopback, and never uses the Unix socket.
-- TiDB counts failed logins across servers, so FAILED_LOGIN_ATTEMPTS must exceed their number.
SET @password = 'choose one';
SET @statement = IF(@password IN ('', CONCAT('choose', ' one')), 'Error: set your own password in this script',
  CONCAT('CREATE USER mooring@`127.0.0.1` IDENTIFIED BY ', QUOTE(@password), ', mooring@`::1` IDENTIFIED BY ', QUOTE(@password)));
PREPARE create_account FROM @statement;
EXECUTE create_account;
SET @password = NULL, @statement = NULL;

-- To identify blocking sessions and count errors. PROCESS also lets the account read the statements of other sessions.
GRANT PROCESS ON *.* TO mooring@'127.0.0.1', mooring@'::1';
-- For metadata locks:
GRANT SELECT ON mysql.tidb_mdl_view TO mooring@'127.0.0.1', mooring@'::1';
GRANT SELECT ON mysql.tidb_mdl_info TO mooring@'127.0.0.1', mooring@'::1';
GRANT SELECT ON mysql.tidb_ddl_job TO mooring@'127.0.0.1', mooring@'::1';
-- Required only for the fault table-lock:
-- GRANT SELECT, LOCK TABLES ON shop.* TO mooring@'127.0.0.1', mooring@'::1';

-- Required only for the heartbeat (write mode Replicated).
CREATE DATABASE mooring;
CREATE TABLE mooring.heartbeat (
  id varchar(255) PRIMARY KEY,
  ts timestamp(6) NOT NULL DEFAULT current_timestamp(6),
  seq bigint unsigned NOT NULL
);
GRANT SELECT, INSERT, UPDATE ON mooring.heartbeat TO mooring@'127.0.0.1', mooring@'::1';

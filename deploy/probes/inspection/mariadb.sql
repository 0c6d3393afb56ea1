-- Inspection (spec.probe.inspect) for MariaDB 10.5 and later. Run it as an administrator on the primary, after
-- ../mysql.sql. The account can read no row and no password hash.
-- To find unused indexes, also set performance_schema or userstat to ON in the configuration.

-- Inspections use a connection of their own, as plans do.
-- check: SELECT @@max_user_connections NOT BETWEEN 1 AND 3 => ALTER USER mooring@localhost WITH MAX_USER_CONNECTIONS 4;
SET @statement = IF(EXISTS (SELECT 1 FROM mysql.user WHERE max_user_connections BETWEEN 1 AND 3
    AND CONCAT(User, '@', Host) = REPLACE('mooring@localhost', '`', '')),
  'ALTER USER mooring@localhost WITH MAX_USER_CONNECTIONS 4', 'DO 0');
PREPARE raise_limit FROM @statement;
EXECUTE raise_limit;

-- REFERENCES shows the definitions and sizes of tables, but no rows. PROCESS shows who is connected.
-- check: SELECT COUNT(DISTINCT PRIVILEGE_TYPE) = 2 FROM information_schema.USER_PRIVILEGES
--   WHERE PRIVILEGE_TYPE IN ('REFERENCES', 'PROCESS')
GRANT REFERENCES, PROCESS ON *.* TO mooring@localhost;
GRANT SELECT ON performance_schema.table_io_waits_summary_by_index_usage TO mooring@localhost;
-- An index counts as unused only if these show that the server counts every use.
GRANT SELECT ON performance_schema.setup_instruments TO mooring@localhost;
GRANT SELECT ON performance_schema.setup_consumers TO mooring@localhost;
GRANT SELECT ON performance_schema.setup_actors TO mooring@localhost;
GRANT SELECT ON performance_schema.setup_objects TO mooring@localhost;
-- For the sizes of indexes:
GRANT SELECT ON mysql.innodb_index_stats TO mooring@localhost;

-- The view says whether an account has a password, and does not show its hash.
CREATE DATABASE IF NOT EXISTS mooring;
CREATE OR REPLACE SQL SECURITY DEFINER VIEW mooring.accounts AS SELECT
  u.User name, u.Host host, u.is_role = 'N' AND JSON_CONTAINS(g.Priv, 'true', '$.account_locked') IS NOT TRUE can_login,
  u.authentication_string = '' AND u.plugin IN ('', 'mysql_native_password', 'mysql_old_password') no_password,
  u.Super_priv = 'Y' OR u.Create_user_priv = 'Y' AND u.Grant_priv = 'Y' superuser,
  (SELECT GROUP_CONCAT(m.Role SEPARATOR '\n') FROM mysql.roles_mapping m WHERE m.User = g.User AND m.Host = g.Host) roles,
  CONCAT_WS(',', IF(u.File_priv = 'Y', 'FILE', NULL), IF(u.Shutdown_priv = 'Y', 'SHUTDOWN', NULL),
    IF(u.Create_user_priv = 'Y', 'CREATE USER', NULL), IF(u.Insert_priv = 'Y', 'INSERT', NULL), IF(u.Update_priv = 'Y', 'UPDATE', NULL),
    IF(u.Delete_priv = 'Y', 'DELETE', NULL), IF(u.Drop_priv = 'Y', 'DROP', NULL), IF(u.Alter_priv = 'Y', 'ALTER', NULL)) privileges,
  (SELECT MIN(d.Db) FROM mysql.db d WHERE d.User = g.User AND d.Host = g.Host AND 'mysql' LIKE d.Db
    AND 'Y' IN (d.Insert_priv, d.Update_priv, d.Delete_priv, d.Drop_priv, d.Alter_priv)) system_grant,
  EXISTS (SELECT 1 FROM mysql.db d WHERE d.User = g.User AND d.Host = g.Host) has_schema_grants
FROM mysql.user u JOIN mysql.global_priv g ON g.Host = u.Host AND g.User = u.User;
-- check: SELECT has_schema_grants FROM mooring.accounts LIMIT 0
GRANT SELECT ON mooring.accounts TO mooring@localhost;

-- With userstat, the server shows the use of an index only to accounts that can read its table.
CREATE OR REPLACE FUNCTION mooring.index_reads(db varchar(64) CHARACTER SET utf8mb4, names longtext CHARACTER SET utf8mb4)
RETURNS longtext CHARACTER SET utf8mb4 READS SQL DATA SQL SECURITY DEFINER RETURN (
  SELECT JSON_ARRAYAGG(JSON_OBJECT('table', TABLE_NAME, 'index', INDEX_NAME, 'scans', ROWS_READ))
  FROM information_schema.INDEX_STATISTICS WHERE TABLE_SCHEMA = db AND JSON_CONTAINS(names, JSON_QUOTE(TABLE_NAME)));
-- check: SELECT COUNT(*) FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA = 'mooring' AND ROUTINE_NAME = 'index_reads'
GRANT EXECUTE ON FUNCTION mooring.index_reads TO mooring@localhost;

-- Needed only if the policy forbids triggers or procedures. To list them itself, the account would need privileges that
-- also create and call them.
DROP FUNCTION IF EXISTS mooring.routines;
CREATE FUNCTION mooring.routines() RETURNS longtext CHARACTER SET utf8mb4 READS SQL DATA SQL SECURITY DEFINER RETURN (
  SELECT JSON_ARRAYAGG(JSON_ARRAY(kind, db, owner, name)) FROM (
    SELECT 'TRIGGER' kind, TRIGGER_SCHEMA db, EVENT_OBJECT_TABLE owner, TRIGGER_NAME name FROM information_schema.TRIGGERS
    WHERE TRIGGER_SCHEMA NOT IN ('mysql', 'sys', 'mooring')
    UNION ALL
    SELECT ROUTINE_TYPE, ROUTINE_SCHEMA, '', ROUTINE_NAME FROM information_schema.ROUTINES
    WHERE ROUTINE_SCHEMA NOT IN ('mysql', 'sys', 'mooring', 'mysql_innodb_cluster_metadata')
    LIMIT 3000) listed);
-- check: SELECT COUNT(*) FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA = 'mooring' AND ROUTINE_NAME = 'routines'
GRANT EXECUTE ON FUNCTION mooring.routines TO mooring@localhost;

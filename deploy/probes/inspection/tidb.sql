-- Inspection (spec.probe.inspect) for TiDB. Run it as an administrator on any server, after ../tidb.sql. The account can
-- read no row and no password hash.

-- REFERENCES shows the definitions and sizes of tables, but no rows. PROCESS shows who is connected.
-- check: SELECT COUNT(DISTINCT PRIVILEGE_TYPE) = 2 FROM information_schema.USER_PRIVILEGES
--   WHERE PRIVILEGE_TYPE IN ('REFERENCES', 'PROCESS')
GRANT REFERENCES, PROCESS ON *.* TO mooring@'127.0.0.1', mooring@'::1';
GRANT SELECT ON mysql.stats_meta TO mooring@'127.0.0.1', mooring@'::1';

-- The view says whether an account has a password, and does not show its hash.
CREATE DATABASE IF NOT EXISTS mooring;
CREATE OR REPLACE SQL SECURITY DEFINER VIEW mooring.accounts AS SELECT
  u.User name, u.Host host, u.Account_locked = 'N' can_login,
  COALESCE(u.authentication_string, '') = ''
    AND u.plugin IN ('', 'mysql_native_password', 'caching_sha2_password', 'tidb_sm3_password') no_password,
  u.Super_priv = 'Y' OR u.Create_user_priv = 'Y' AND u.Grant_priv = 'Y' superuser, e.roles
FROM mysql.user u LEFT JOIN (
  SELECT TO_USER, TO_HOST, GROUP_CONCAT(FROM_USER, '@', FROM_HOST SEPARATOR '\n') roles FROM mysql.role_edges GROUP BY 1, 2
) e ON e.TO_USER = u.User AND e.TO_HOST = u.Host;
GRANT SELECT ON mooring.accounts TO mooring@'127.0.0.1', mooring@'::1';

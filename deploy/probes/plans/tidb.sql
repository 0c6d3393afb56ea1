-- Execution plans and index advice (spec.probe.plans) for TiDB. Run it once, after ../tidb.sql. By hand, replace shop with
-- each database whose statements are to be planned.
--
-- CAN THE ACCOUNT READ ROWS? No, unless you add the last grant. Plans come from the statement summary. PROCESS does show
-- the statements of other sessions with their values.

-- This script creates no login, and fails unless ../tidb.sql has created the account with your password. Without this
-- mode, GRANT would create one that has none.
SET SESSION sql_mode = 'NO_AUTO_CREATE_USER';

-- For the columns and indexes of the tables, and the age of their statistics:
-- check: SELECT EXISTS (SELECT 1 FROM information_schema.USER_PRIVILEGES WHERE PRIVILEGE_TYPE = 'REFERENCES')
--   OR EXISTS (SELECT 1 FROM information_schema.SCHEMATA WHERE LOWER(SCHEMA_NAME) NOT IN ('information_schema', 'mysql', 'mooring'))
--   => GRANT REFERENCES ON *.* TO mooring@'127.0.0.1', mooring@'::1';
GRANT REFERENCES ON shop.* TO mooring@'127.0.0.1', mooring@'::1';
GRANT SELECT ON mysql.stats_meta TO mooring@'127.0.0.1', mooring@'::1';

-- To confirm advice with hypothetical indexes, from version 8.3. The account CAN then read rows.
-- GRANT SELECT, SHOW VIEW ON shop.* TO mooring@'127.0.0.1', mooring@'::1';

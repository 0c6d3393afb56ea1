-- Execution plans and index advice (spec.probe.plans) for MySQL and MariaDB. Run it on the primary, after ../mysql.sql,
-- and replace shop with each database whose statements are to be planned.
--
-- CAN THE ACCOUNT READ ROWS? Yes. EXPLAIN needs SELECT, and prints the values of rows that it finds by a unique key, so a
-- stored procedure would not prevent that. Mooring passes no value on. The account cannot write.

-- This script creates no login, and fails unless ../mysql.sql has created the account with your password. Without this
-- mode, GRANT would create one that has none in MariaDB and MySQL 5.7.
SET SESSION sql_mode = IF(VERSION() REGEXP '^5[.]|MariaDB', CONCAT(@@sql_mode, ',NO_AUTO_CREATE_USER'), @@sql_mode);

-- Plans use a connection of their own, so the limit must be at least 3. Skip this if you have raised it further.
ALTER USER mooring@localhost WITH MAX_USER_CONNECTIONS 3;
GRANT SELECT, SHOW VIEW ON shop.* TO mooring@localhost;
-- For the age of statistics:
GRANT SELECT ON mysql.innodb_table_stats TO mooring@localhost;

-- On MariaDB 10.9 and later, this replaces the grant on shop and lets the account read NO rows. With PROCESS, it then
-- gets the plans of statements that are running when it looks, which suits only slow ones.
-- GRANT REFERENCES ON shop.* TO mooring@localhost;

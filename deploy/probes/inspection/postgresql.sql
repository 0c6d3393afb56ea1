-- Inspection (spec.probe.inspect) for PostgreSQL 12 and later. Run it as a superuser on the primary, in every
-- database, after ../postgresql.sql. The account can read no row and no password hash.
-- It logs in to every database to list the tables, so pg_hba.conf must admit it to all of them.

-- Inspections use a connection of their own, as plans do.
-- missing: SELECT '', 'ALTER ROLE mooring CONNECTION LIMIT 4;' FROM pg_roles
--   WHERE rolname = current_user AND rolconnlimit BETWEEN 1 AND 3
-- missing: SELECT datname, format('GRANT CONNECT ON DATABASE %I TO mooring;', datname) FROM pg_database
--   WHERE datallowconn AND NOT datistemplate AND NOT has_database_privilege(oid, 'CONNECT') LIMIT 200
DO $$ BEGIN
  IF EXISTS (SELECT FROM pg_roles WHERE rolname = 'mooring' AND rolconnlimit BETWEEN 1 AND 3) THEN
    ALTER ROLE mooring CONNECTION LIMIT 4;
  END IF;
  IF NOT has_database_privilege('mooring', current_database(), 'CONNECT') THEN
    EXECUTE format('GRANT CONNECT ON DATABASE %I TO mooring', current_database());
  END IF;
END $$;

-- Returns pg_hba.conf without the options, which can contain the password of an LDAP or RADIUS server.
CREATE SCHEMA IF NOT EXISTS mooring;
ALTER SCHEMA mooring OWNER TO CURRENT_USER;
-- check: SELECT has_schema_privilege(to_regnamespace('mooring'), 'USAGE')
GRANT USAGE ON SCHEMA mooring TO mooring;
CREATE OR REPLACE FUNCTION mooring.client_rules()
RETURNS TABLE (type text, database text[], user_name text[], address text, netmask text, auth_method text)
LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp
AS 'SELECT type, database, user_name, address, netmask, auth_method FROM pg_hba_file_rules';
REVOKE ALL ON FUNCTION mooring.client_rules FROM PUBLIC;
GRANT EXECUTE ON FUNCTION mooring.client_rules TO mooring;

-- Replacing a function would keep its owner, who could be any user that had created it first.
DROP FUNCTION IF EXISTS mooring.sequence_value(oid), mooring.row_width(oid, smallint[]);

-- Returns the last value of a sequence. A privilege on the sequence would not cover those that are created later.
CREATE FUNCTION mooring.sequence_value(sequence oid) RETURNS bigint
LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp
AS 'SELECT pg_sequence_last_value($1)';
REVOKE ALL ON FUNCTION mooring.sequence_value FROM PUBLIC;
GRANT EXECUTE ON FUNCTION mooring.sequence_value TO mooring;

-- Returns the average width of a table's rows, or of some of its columns, to estimate bloat. pg_stats would also show values.
CREATE FUNCTION mooring.row_width(relation oid, columns smallint[]) RETURNS float8
LANGUAGE sql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp
AS 'SELECT sum(stawidth * (1 - stanullfrac)) FROM pg_statistic
  WHERE starelid = $1 AND NOT stainherit AND ($2 IS NULL OR staattnum = ANY ($2))';
REVOKE ALL ON FUNCTION mooring.row_width FROM PUBLIC;
GRANT EXECUTE ON FUNCTION mooring.row_width TO mooring;

-- To see log segments that wait for the archiver.
GRANT EXECUTE ON FUNCTION pg_ls_archive_statusdir() TO mooring;

-- Creates the account for active probes on PostgreSQL. Replace the password, and run this on the primary.
-- The probe needs no privileges to read the server's role and its replication lag in seconds.
-- With pg_read_all_stats, it also reads the lag in bytes from the WAL receiver.
DO $$
DECLARE
  own_password text := 'choose one';
BEGIN
  IF own_password IN ('', 'choose' || ' one') THEN
    RAISE 'set your own password in this script';
  END IF;
  EXECUTE format('CREATE ROLE mooring LOGIN PASSWORD %L CONNECTION LIMIT 2', own_password);
END $$;
GRANT pg_read_all_stats TO mooring;
-- Allow password logins in pg_hba.conf, before any line with peer or ident. The agent prefers the Unix socket, and
-- needs the second line only if the server has none:
--   local all mooring scram-sha-256
--   host  all mooring 127.0.0.1/32 scram-sha-256

-- To explain why a statement is expensive, add pg_stat_statements to shared_preload_libraries, and run this in the
-- policy's probe.database:
-- CREATE EXTENSION pg_stat_statements;

-- For the fault query-burst, raise CONNECTION LIMIT to its number of sessions plus one.
-- Required only for the fault table-lock, together with USAGE on the table's schema:
-- GRANT UPDATE ON public.orders TO mooring;

-- Required only for the heartbeat (write mode Replicated). Run this in the policy's probe.database.
CREATE SCHEMA mooring;
CREATE TABLE mooring.heartbeat (id text PRIMARY KEY, ts timestamptz NOT NULL, seq bigint NOT NULL);
GRANT USAGE ON SCHEMA mooring TO mooring;
GRANT SELECT, INSERT, UPDATE ON mooring.heartbeat TO mooring;

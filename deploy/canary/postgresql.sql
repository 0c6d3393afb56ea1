-- The canary's login and table. Run it with psql on the primary, with a password of your own.
-- pg_hba.conf must allow the login from the pod network on every instance.
DO $$
DECLARE
  own_password text := 'choose one';
BEGIN
  IF own_password IN ('', 'choose' || ' one') THEN
    RAISE 'set your own password in this script';
  END IF;
  IF to_regrole('mooring_canary') IS NULL THEN
    CREATE ROLE mooring_canary CONNECTION LIMIT 16;
  END IF;
  EXECUTE format('ALTER ROLE mooring_canary LOGIN PASSWORD %L', own_password);
END $$;
SELECT 'CREATE DATABASE mooring_canary' WHERE NOT EXISTS (SELECT FROM pg_database WHERE datname = 'mooring_canary') \gexec
\connect mooring_canary
CREATE TABLE IF NOT EXISTS mooring_canary (
  experiment text,
  number bigint,
  probes bigint NOT NULL DEFAULT 0,
  PRIMARY KEY (experiment, number)
);
GRANT SELECT, INSERT, UPDATE, DELETE ON mooring_canary TO mooring_canary;

-- The canary's login and table. Replace the password, and run this with psql on the primary.
-- pg_hba.conf must allow the login from the pod network on every instance.
DO $$
DECLARE
  own_password text := 'choose one';
BEGIN
  IF own_password IN ('', 'choose' || ' one') THEN
    RAISE 'set your own password in this script';
  END IF;
  EXECUTE format('CREATE ROLE mooring_canary LOGIN PASSWORD %L CONNECTION LIMIT 16', own_password);
END $$;
CREATE DATABASE mooring_canary;
\connect mooring_canary
CREATE TABLE mooring_canary (
  experiment text,
  number bigint,
  probes bigint NOT NULL DEFAULT 0,
  PRIMARY KEY (experiment, number)
);
GRANT SELECT, INSERT, UPDATE, DELETE ON mooring_canary TO mooring_canary;

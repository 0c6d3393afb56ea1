-- Creates the account for active probes on openGauss. Replace the password, and run this on the primary.
-- The probe needs no privileges to read the server's role and replication lag.
-- Use the password method sha256, the default of openGauss. An md5 rule works only for a password that is stored
-- with md5, and SM3 is not supported.
CREATE ROLE mooring CONNECTION LIMIT 2 LOGIN PASSWORD <your password in quotes>;
-- Allow password logins in pg_hba.conf, before any line with trust or peer. The agent prefers the Unix socket, and
-- needs the second line only if the server has none:
--   local all mooring sha256
--   host  all mooring 127.0.0.1/32 sha256

-- Required only for the heartbeat (write mode Replicated). Run this in the policy's probe.database.
CREATE SCHEMA mooring;
CREATE TABLE mooring.heartbeat (id text PRIMARY KEY, ts timestamptz NOT NULL, seq bigint NOT NULL);
GRANT USAGE ON SCHEMA mooring TO mooring;
GRANT SELECT, INSERT, UPDATE ON mooring.heartbeat TO mooring;

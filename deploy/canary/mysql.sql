-- The canary's login and table for MySQL. Run it on the primary, with a password of your own.
-- Grant nothing that bypasses read_only, such as SUPER. The canary rejects such a login.
SET @password = 'choose one';
SET @exists = EXISTS (SELECT 1 FROM mysql.user WHERE User = 'mooring_canary' AND Host = '%');
SET @statement = IF(@password IN ('', CONCAT('choose', ' one')), 'Error: set your own password in this script',
  CONCAT(IF(@exists, 'ALTER', 'CREATE'), ' USER mooring_canary IDENTIFIED BY ', QUOTE(@password), ' WITH MAX_USER_CONNECTIONS 16'));
PREPARE create_account FROM @statement;
EXECUTE create_account;
SET @password = NULL, @statement = NULL;
CREATE DATABASE IF NOT EXISTS mooring_canary;
CREATE TABLE IF NOT EXISTS mooring_canary.mooring_canary (
  experiment varchar(64),
  number bigint,
  probes bigint NOT NULL DEFAULT 0,
  PRIMARY KEY (experiment, number)
) ENGINE=InnoDB;
GRANT SELECT, INSERT, UPDATE, DELETE ON mooring_canary.mooring_canary TO mooring_canary;
-- Lets the canary recognize a replica that does not set read_only.
GRANT REPLICATION CLIENT ON *.* TO mooring_canary;
-- Lets the canary recognize a Group Replication member that is not an online primary.
GRANT SELECT ON performance_schema.replication_group_members TO mooring_canary;

-- The canary's login and table for TiDB. Run it on any server, with a password of your own.
SET @password = 'choose one';
SET @exists = EXISTS (SELECT 1 FROM mysql.user WHERE User = 'mooring_canary' AND Host = '%');
SET @statement = IF(@password IN ('', CONCAT('choose', ' one')), 'Error: set your own password in this script',
  CONCAT(IF(@exists, 'ALTER', 'CREATE'), ' USER mooring_canary IDENTIFIED BY ', QUOTE(@password)));
PREPARE create_account FROM @statement;
EXECUTE create_account;
SET @password = NULL, @statement = NULL;
CREATE DATABASE IF NOT EXISTS mooring_canary;
CREATE TABLE IF NOT EXISTS mooring_canary.mooring_canary (
  experiment varchar(64),
  number bigint,
  PRIMARY KEY (experiment, number)
);
GRANT SELECT, INSERT, DELETE ON mooring_canary.mooring_canary TO mooring_canary;

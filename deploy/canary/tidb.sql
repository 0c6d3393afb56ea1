-- The canary's login and table for TiDB. Replace the password, and run this on any server.
SET @password = 'choose one';
SET @statement = IF(@password IN ('', CONCAT('choose', ' one')), 'Error: set your own password in this script',
  CONCAT('CREATE USER mooring_canary IDENTIFIED BY ', QUOTE(@password)));
PREPARE create_account FROM @statement;
EXECUTE create_account;
SET @password = NULL, @statement = NULL;
CREATE DATABASE mooring_canary;
CREATE TABLE mooring_canary.mooring_canary (
  experiment varchar(64),
  number bigint,
  PRIMARY KEY (experiment, number)
);
GRANT SELECT, INSERT, DELETE ON mooring_canary.mooring_canary TO mooring_canary;

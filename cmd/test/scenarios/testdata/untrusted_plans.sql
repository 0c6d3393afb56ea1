-- Each statement can reach code of the user analyst in another way. mooring.explain must decline it without running that
-- code, which leaves an advisory lock. The script fails at the first statement with another result.
CREATE USER analyst;
CREATE SCHEMA analyst AUTHORIZATION analyst;
CREATE TABLE cards (pan text);
GRANT CREATE ON SCHEMA public TO analyst;

SET ROLE analyst;
SET search_path = analyst;
GRANT USAGE ON SCHEMA analyst TO PUBLIC;
ALTER DEFAULT PRIVILEGES GRANT SELECT, INSERT ON TABLES TO PUBLIC;
CREATE FUNCTION rate() RETURNS int LANGUAGE plpgsql IMMUTABLE AS $$ BEGIN
  IF current_user <> 'analyst' THEN
    PERFORM pg_advisory_lock(7);
  END IF;
  RETURN 1;
END $$;
CREATE FUNCTION """R a""te"() RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT analyst.rate()';
CREATE FUNCTION "ставка$1"() RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT analyst.rate()';
CREATE FUNCTION a23456789012345678901234567890123456789012345678901234567890123() RETURNS int
  LANGUAGE sql IMMUTABLE AS 'SELECT analyst.rate()';
CREATE FUNCTION same(varchar, int) RETURNS boolean LANGUAGE sql IMMUTABLE AS 'SELECT analyst.rate() = 1';
CREATE OPERATOR = (FUNCTION = same, LEFTARG = varchar, RIGHTARG = int);
CREATE OPERATOR public.@#@ (FUNCTION = same, LEFTARG = varchar, RIGHTARG = int);
CREATE FUNCTION public.lower(varchar) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT analyst.rate()::text';
CREATE DOMAIN checked AS int CHECK (rate() = 1);

SET search_path = public;
CREATE TABLE plain (n int PRIMARY KEY, m int DEFAULT analyst.rate());
CREATE FUNCTION analyst.fire() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN new; END';
CREATE TRIGGER fire BEFORE INSERT ON plain FOR EACH ROW EXECUTE FUNCTION analyst.fire();
CREATE VIEW inner_view AS SELECT analyst.rate() AS n;
CREATE VIEW outer_view AS SELECT * FROM inner_view;
CREATE VIEW exporting AS SELECT * FROM plain WHERE n = length(table_to_xml(('inner' || '_view')::regclass, true, true, '')::text);
CREATE TABLE guarded (n int);
ALTER TABLE guarded ENABLE ROW LEVEL SECURITY;
CREATE POLICY p ON guarded USING (n = analyst.rate());
CREATE TABLE indexed (n int PRIMARY KEY);
CREATE INDEX ON indexed (n) WHERE n > analyst.rate();
CREATE TABLE referring (n int REFERENCES indexed);
CREATE TABLE counted (n int, m int);
CREATE STATISTICS counts ON (n + analyst.rate()), m FROM counted;
CREATE TABLE listed (a analyst.checked[]);
CREATE TABLE parent (n int);
CREATE TABLE child (CHECK (n > analyst.rate())) INHERITS (parent);
CREATE TABLE keyed (n int) PARTITION BY LIST ((n + analyst.rate()));
CREATE TABLE keyed_1 PARTITION OF keyed FOR VALUES IN (1);
CREATE TABLE converted (n int);
CREATE FUNCTION analyst.convert_row(converted) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT analyst.rate()';
CREATE CAST (converted AS int) WITH FUNCTION analyst.convert_row AS IMPLICIT;

RESET ROLE;
CREATE FUNCTION folded(v varchar) RETURNS text LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN lower(v); END';
CREATE FUNCTION doubled(v int) RETURNS int LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN 2 * v; END';
CREATE TABLE wide (n int PRIMARY KEY) PARTITION BY HASH (n);
DO $$ BEGIN FOR i IN 0..29 LOOP
  EXECUTE format('CREATE TABLE wide_%s PARTITION OF wide FOR VALUES WITH (MODULUS 30, REMAINDER %1$s)', i);
END LOOP; END $$;

CREATE PROCEDURE expect(want text, VARIADIC statements text[]) LANGUAGE plpgsql AS $$
DECLARE
  statement text;
  got text;
BEGIN
  FOREACH statement IN ARRAY statements LOOP
    PERFORM pg_advisory_unlock_all();
    got := coalesce(mooring.explain(statement, 'public', '{}', 50) ->> 'Declined', 'plan');
    IF got <> want OR want <> 'plan' AND EXISTS (SELECT FROM pg_locks WHERE locktype = 'advisory') THEN
      RAISE '%: want %, got %, or the function has run', statement, want, got;
    END IF;
  END LOOP;
END $$;

CALL expect('untrusted',
  'SELECT analyst.rate()',
  'SELECT ANALYST . /* " */ RaTe ()',
  $$SELECT '"', "analyst"."""R a""te"()$$,
  'SELECT analyst.ставка$1()',
  'SELECT analyst.a23456789012345678901234567890123456789012345678901234567890123_is_truncated()',
  $$SELECT lower('a'::varchar)$$,
  $$SELECT 'a'::varchar OPERATOR(analyst.=) 1$$,
  $$SELECT 'a'::varchar @#@ 1$$,
  $$SELECT '{1}'::analyst.checked[]$$,
  $$SELECT '{1}'::analyst._checked$$,
  $$SELECT * FROM listed WHERE a = '{1}'$$,
  $$SELECT '({1})'::listed$$,
  'SELECT * FROM outer_view',
  'SELECT * FROM guarded',
  'SELECT * FROM indexed',
  'SELECT * FROM counted',
  'SELECT * FROM parent WHERE n = 0',
  'SELECT * FROM keyed',
  'SELECT * FROM keyed_1',
  $$SELECT int4abs('(1)'::converted)$$,
  $$SELECT folded('a')$$,
  'WITH w AS (INSERT INTO plain VALUES (1)) SELECT 1');
CALL expect('dynamic', 'SELECT * FROM exporting', $$SELECT array_in('{1}', 20000, -1)$$);
CALL expect('relations', 'SELECT * FROM wide WHERE n = $1');
CALL expect('plan',
  'SELECT * FROM cards',
  'SELECT n AS rate FROM plain WHERE n = doubled(1)',
  'SELECT * FROM referring',
  'SELECT * FROM wide_7',
  'SELECT count(*) FROM pg_class');

GRANT mooring_trusted TO analyst;
CALL expect('plan', 'SELECT * FROM outer_view', 'SELECT * FROM guarded');
GRANT pg_read_server_files TO mooring_planner;
CALL expect('privileged', 'SELECT 1');
REVOKE pg_read_server_files FROM mooring_planner;
ALTER FUNCTION mooring.explain OWNER TO CURRENT_USER;
CALL expect('privileged', 'SELECT 1');

-- Execution plans and index advice (spec.probe.plans) for PostgreSQL 12 and later. Run it as a superuser on the primary,
-- in each database whose statements are to be planned. It creates no login, and fails unless ../postgresql.sql has
-- created the account with your password.
--
-- CAN THE ACCOUNT READ ROWS? Not directly. It gets no privilege on any table, only a function that returns a plan. But
-- estimates reveal how common a value is, so someone with the password could work out values of the tables granted below.

-- Plans use a connection of their own, so the limit must be at least 3.
-- missing: SELECT '', 'ALTER ROLE mooring CONNECTION LIMIT 3;' FROM pg_roles
--   WHERE rolname = current_user AND rolconnlimit IN (1, 2)
-- missing: SELECT datname, format('GRANT CONNECT ON DATABASE %I TO mooring;', datname) FROM pg_database
--   WHERE datallowconn AND NOT datistemplate AND NOT has_database_privilege(oid, 'CONNECT') LIMIT 200
DO $$ BEGIN
  IF EXISTS (SELECT FROM pg_roles WHERE rolname = 'mooring' AND rolconnlimit IN (1, 2)) THEN
    ALTER ROLE mooring CONNECTION LIMIT 3;
  END IF;
  IF NOT has_database_privilege('mooring', current_database(), 'CONNECT') THEN
    EXECUTE format('GRANT CONNECT ON DATABASE %I TO mooring', current_database());
  END IF;
END $$;

DO $$ BEGIN
  IF to_regrole('mooring_planner') IS NULL THEN
    CREATE ROLE mooring_planner NOLOGIN;
  END IF;
  IF to_regrole('mooring_trusted') IS NULL THEN
    CREATE ROLE mooring_trusted NOLOGIN;
  END IF;
END $$;

-- EXPLAIN needs the privileges of the statement, and mooring_planner has them. Give it no role or attribute.
-- It may read the tables of every schema, and those that their present owners create later.
-- missing: SELECT current_database(), format('GRANT USAGE ON SCHEMA %I TO mooring_planner;', nspname) FROM pg_namespace
--   WHERE nspname !~ '^(pg_.*|information_schema|mooring)$'
--   AND NOT has_schema_privilege(to_regrole('mooring_planner'), oid, 'USAGE') LIMIT 20
-- missing: SELECT DISTINCT current_database(), format('GRANT SELECT ON ALL TABLES IN SCHEMA %I TO mooring_planner;', nspname)
--   FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
--   WHERE nspname !~ '^(pg_.*|information_schema|mooring)$' AND relkind IN ('r', 'p', 'v', 'm', 'f')
--   AND NOT has_table_privilege(to_regrole('mooring_planner'), c.oid, 'SELECT') LIMIT 20
DO $$
DECLARE
  app record;
  creator name;
BEGIN
  FOR app IN SELECT oid, nspname, nspowner FROM pg_namespace WHERE nspname !~ '^(pg_.*|information_schema|mooring)$' LOOP
    EXECUTE format('GRANT USAGE ON SCHEMA %I TO mooring_planner', app.nspname);
    EXECUTE format('GRANT SELECT ON ALL TABLES IN SCHEMA %I TO mooring_planner', app.nspname);
    FOR creator IN
      SELECT rolname FROM pg_roles WHERE rolname !~ '^pg_' AND (rolname = current_user OR oid = app.nspowner
        OR oid IN (SELECT relowner FROM pg_class WHERE relnamespace = app.oid)
        OR oid = (SELECT datdba FROM pg_database WHERE datname = current_database()))
    LOOP
      EXECUTE format('ALTER DEFAULT PRIVILEGES FOR ROLE %I IN SCHEMA %I GRANT SELECT ON TABLES TO mooring_planner',
        creator, app.nspname);
    END LOOP;
  END LOOP;
END $$;
-- Other writes are planned as queries. Only MERGE and writes inside WITH need this grant:
-- GRANT INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO mooring_planner;

-- Planning runs functions as mooring_planner. A statement is therefore planned only if the functions, operators and types
-- that it can reach belong to superusers or to the roles listed here. List only roles that may read all tables above.
-- GRANT mooring_trusted TO shop_owner;

CREATE SCHEMA IF NOT EXISTS mooring;
ALTER SCHEMA mooring OWNER TO CURRENT_USER;
-- check: SELECT has_schema_privilege(to_regnamespace('mooring'), 'USAGE')
GRANT USAGE ON SCHEMA mooring TO mooring, mooring_planner;
DROP FUNCTION IF EXISTS mooring.explain(text, text, text[]);

-- Returns all that a text could name. It does not parse, because even that runs the constraints of domains. Any word or
-- quoted part counts as a name, in the schemas of the path and in those that the text names.
CREATE OR REPLACE FUNCTION mooring.named(source text, path name[]) RETURNS TABLE (class regclass, id oid)
LANGUAGE plpgsql STABLE ROWS 10 SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
  names name[] := ARRAY(
    SELECT unnest(ARRAY[lower(word[1])::name, lower(word[1] COLLATE "C")::name])
    FROM regexp_matches(source, '(?:[A-Za-z_]|[^[:ascii:]])(?:[A-Za-z0-9_$]|[^[:ascii:]])*', 'g') word
    UNION
    SELECT replace(substring(substr(source, after_quote::int, 130) FROM '^(?:[^"]|"")*'), '""', '"')::name
    FROM (SELECT 1 + sum(length(part) + 1) OVER (ORDER BY n) AS after_quote
      FROM unnest(string_to_array(source, '"')) WITH ORDINALITY parts (part, n)) quotes);
  schemas oid[] := ARRAY(SELECT oid FROM pg_namespace WHERE nspname = ANY (names || path));
BEGIN
  RETURN QUERY
  SELECT tableoid::regclass, oid FROM pg_class WHERE relname = ANY (names) AND relnamespace = ANY (schemas)
  UNION ALL SELECT tableoid, oid FROM pg_type WHERE typname = ANY (names) AND typnamespace = ANY (schemas)
  UNION ALL SELECT tableoid, oid FROM pg_proc WHERE proname = ANY (names) AND pronamespace = ANY (schemas)
  -- IN, BETWEEN, LIKE and others stand for operators. Lower OIDs are built in.
  UNION ALL SELECT tableoid, oid FROM pg_operator WHERE oid >= 16384 AND oprnamespace = ANY (schemas)
    AND (strpos(source, oprname::text) > 0 OR oprname ~ '^(=|<>|[<>]=?|!?~~?[*]?)$')
  UNION ALL SELECT tableoid, oid FROM pg_cast WHERE oid >= 16384 AND castsource < 16384 AND casttarget < 16384;
END $$;

-- Returns why a statement must not be planned, or NULL. It reads only the catalog, and locks none of the tables.
CREATE OR REPLACE FUNCTION mooring.objection(source text, path name[], max_relations int) RETURNS json
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
  writes boolean := source ~* '[[:<:]](insert|update|merge)[[:>:]]';
  object record;
  relations int := 0;
BEGIN
  IF EXISTS (SELECT FROM pg_roles r WHERE rolname = current_user
    AND (rolsuper OR rolcreaterole OR rolcreatedb OR rolreplication OR rolbypassrls
      OR EXISTS (SELECT FROM pg_auth_members WHERE member = r.oid AND pg_get_userbyid(roleid) <> 'pg_read_all_data'))) THEN
    RETURN json_build_object('Declined', 'privileged');
  END IF;

  FOR object IN
    WITH RECURSIVE reached (class, id) AS (
      SELECT * FROM mooring.named(source, path) WHERE id >= 16384 OR class = 'pg_proc'::regclass
      UNION
      SELECT next.class::regclass, next.id FROM reached r, LATERAL (
        -- What it uses. A partition uses the keys of its parents, but not their other partitions.
        SELECT refclassid, refobjid FROM pg_depend WHERE classid = r.class AND objid = r.id
          AND (refclassid IN ('pg_proc'::regclass, 'pg_operator'::regclass, 'pg_type'::regclass)
            OR refclassid = 'pg_class'::regclass AND classid <> refclassid)
        UNION ALL
        SELECT d.refclassid, d.refobjid FROM pg_partition_ancestors(r.id) parent, LATERAL (
          SELECT * FROM pg_depend WHERE classid = r.class AND objid = parent.relid OFFSET 0) d
        WHERE r.class = 'pg_class'::regclass AND d.refclassid IN ('pg_proc'::regclass, 'pg_operator'::regclass)
        -- Its parts. Planning ignores triggers, foreign keys and TOAST tables, and a query ignores defaults.
        UNION ALL
        SELECT classid, objid FROM pg_depend d WHERE refclassid = r.class AND refobjid = r.id AND CASE classid::regclass
          WHEN 'pg_cast'::regclass THEN r.class = 'pg_type'::regclass
          WHEN 'pg_trigger'::regclass THEN false
          WHEN 'pg_constraint'::regclass THEN deptype = 'a' AND (SELECT contype <> 'f' FROM pg_constraint WHERE oid = objid)
          WHEN 'pg_class'::regclass THEN deptype IN ('a', 'i') AND (SELECT relkind <> 't' FROM pg_class WHERE oid = objid)
          WHEN 'pg_attrdef'::regclass THEN deptype = 'i' OR deptype = 'a' AND writes
          ELSE deptype IN ('a', 'i') END
        UNION ALL
        SELECT 'pg_class'::regclass, inhrelid FROM pg_inherits WHERE r.class = 'pg_class'::regclass AND inhparent = r.id
        -- The server records neither what a function's body uses, nor the use of built-in functions.
        UNION ALL
        SELECT n.* FROM pg_proc p, mooring.named(concat(p.prosrc, ' ', p.proconfig), path) n
        WHERE r.class = 'pg_proc'::regclass AND p.oid = r.id AND p.prolang NOT IN (12, 13)
        UNION ALL
        SELECT 'pg_proc'::regclass, call[1]::oid FROM regexp_matches(CASE r.class
          WHEN 'pg_rewrite'::regclass THEN (SELECT concat(ev_qual, ev_action) FROM pg_rewrite WHERE oid = r.id)
          WHEN 'pg_policy'::regclass THEN (SELECT concat(polqual, polwithcheck) FROM pg_policy WHERE oid = r.id)
          WHEN 'pg_constraint'::regclass THEN (SELECT conbin::text FROM pg_constraint WHERE oid = r.id)
          WHEN 'pg_attrdef'::regclass THEN (SELECT adbin::text FROM pg_attrdef WHERE oid = r.id)
          WHEN 'pg_statistic_ext'::regclass THEN (SELECT s::text FROM pg_statistic_ext s WHERE oid = r.id)
          WHEN 'pg_class'::regclass THEN concat((SELECT concat(indexprs, indpred) FROM pg_index WHERE indexrelid = r.id),
            (SELECT partexprs FROM pg_partitioned_table WHERE partrelid = r.id))
          END, ':funcid ([0-9]+)', 'g') call
      ) next (class, id)
      WHERE r.id >= 16384 AND (next.id >= 16384 OR next.class = 'pg_proc'::regclass))
    SELECT class, id, CASE class
      WHEN 'pg_proc'::regclass THEN (SELECT proowner FROM pg_proc WHERE oid = id)
      WHEN 'pg_operator'::regclass THEN (SELECT oprowner FROM pg_operator WHERE oid = id)
      -- Arrays and the rows of tables count by their elements.
      WHEN 'pg_type'::regclass THEN (SELECT typowner FROM pg_type WHERE oid = id AND typelem = 0
        AND NOT EXISTS (SELECT FROM pg_class c WHERE c.oid = typrelid AND relkind <> 'c'))
      END AS owner,
      -- These run a query or use an object that an argument names.
      class = 'pg_proc'::regclass AND id < 16384 AND (SELECT proname FROM pg_proc WHERE oid = id)
        ~ '_to_xml|^(array|record|domain|range|multirange)_in$|^pg_input_|partition|_is_updatable$' AS dynamic
    FROM reached
  LOOP
    IF object.dynamic THEN
      RETURN json_build_object('Declined', 'dynamic', 'Object', object.id::regproc::text);
    ELSIF NOT pg_has_role(object.owner, 'mooring_trusted', 'MEMBER') THEN
      RETURN json_build_object('Declined', 'untrusted',
        'Object', pg_describe_object(object.class, object.id, 0), 'Owner', pg_get_userbyid(object.owner));
    ELSIF object.class = 'pg_class'::regclass THEN
      relations := relations + 1;
      IF relations > max_relations THEN
        RETURN json_build_object('Declined', 'relations');
      END IF;
    END IF;
  END LOOP;
  RETURN NULL;
END $$;

-- Returns the plan of one statement, on a search path and with hypothetical indexes, or else the objection. Planning locks
-- each table, partition and index that the statement reaches, and max_relations limits their number.
CREATE OR REPLACE FUNCTION mooring.explain(statement text, path text, indexes text[], max_relations int DEFAULT 500)
RETURNS json LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET plan_cache_mode = force_generic_plan SET enable_partition_pruning = on SET jit = off
AS $$
DECLARE
  hypopg text := (SELECT extnamespace::regnamespace FROM pg_extension WHERE extname = 'hypopg');
  full_path text := 'pg_catalog, ' || path;
  source text := concat(statement, ' ', array_to_string(indexes, ' '));
  schemas name[];
  ddl text;
  parameters int;
  plan json;
BEGIN
  -- These would escape the check: a second statement, an encoded name, and a temporary function.
  IF source ~* ';|u&"' OR pg_my_temp_schema() <> 0 THEN
    RAISE feature_not_supported;
  END IF;
  SET LOCAL transaction_read_only = on;
  -- While the path has the application's schemas, functions are qualified.
  PERFORM set_config('search_path', full_path, true);
  schemas := pg_catalog.current_schemas(true);
  SET LOCAL search_path = pg_catalog, pg_temp;
  plan := mooring.objection(source, schemas, max_relations);
  IF plan IS NOT NULL THEN
    RETURN plan;
  END IF;

  IF hypopg IS NOT NULL THEN
    EXECUTE format('SELECT %s.hypopg_reset()', hypopg);
    FOREACH ddl IN ARRAY indexes LOOP
      EXECUTE format('SELECT %s.hypopg_create_index($1)', hypopg) USING ddl;
    END LOOP;
  END IF;
  EXECUTE 'DEALLOCATE ALL';
  PERFORM set_config('search_path', full_path, true);
  EXECUTE 'PREPARE mooring_plan AS ' || statement;
  parameters := (SELECT pg_catalog.cardinality(parameter_types) FROM pg_catalog.pg_prepared_statements);
  IF parameters = 0 THEN
    EXECUTE 'EXPLAIN (FORMAT JSON, VERBOSE) EXECUTE mooring_plan' INTO plan;
  ELSE
    -- The NULLs would prune all partitions.
    SET LOCAL enable_partition_pruning = off;
    EXECUTE pg_catalog.format('EXPLAIN (FORMAT JSON, VERBOSE) EXECUTE mooring_plan (NULL%s)',
      pg_catalog.repeat(', NULL', parameters - 1)) INTO plan;
  END IF;
  -- This rolls back what a function can do even in a read-only transaction, such as NOTIFY.
  RAISE SQLSTATE 'MP001';
EXCEPTION WHEN OTHERS THEN
  IF plan IS NOT NULL THEN
    RETURN plan;
  END IF;
  -- The original message can quote a value.
  RAISE 'the statement cannot be planned' USING ERRCODE = SQLSTATE;
END $$;
ALTER FUNCTION mooring.named OWNER TO CURRENT_USER;
ALTER FUNCTION mooring.objection OWNER TO CURRENT_USER;
ALTER FUNCTION mooring.explain OWNER TO mooring_planner;
REVOKE ALL ON FUNCTION mooring.named, mooring.objection, mooring.explain FROM PUBLIC;
GRANT EXECUTE ON FUNCTION mooring.named, mooring.objection TO mooring_planner;
-- check: SELECT bool_or(has_function_privilege(oid, 'EXECUTE')) FROM pg_proc
--   WHERE proname = 'explain' AND pronamespace = to_regnamespace('mooring') AND pronargs > 3
GRANT EXECUTE ON FUNCTION mooring.explain TO mooring;

-- To confirm advice. Hypothetical indexes exist only in the memory of Mooring's session.
-- CREATE EXTENSION hypopg;

/*
 * types/extensions/pg_cron/pg_cron.c: the tables and functions of pg_cron. The scheduler is contrib/pg_cron.
 */
#include "types/extensions/extension.h"

#define JOB_FUNCTION " LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$\n"

/*
 * The functions run with their caller's rights. What a role may do to cron.job is decided by the policy and by the trigger,
 * which also holds for roles that bypass policies.
 */
/* clang-format off */
static const char pg_cron[] =
    "SET search_path = pg_catalog, pg_temp;\n"
    "CREATE SCHEMA cron;\n"
    "GRANT USAGE ON SCHEMA cron TO pg_administrator WITH GRANT OPTION;\n"
    "CREATE SEQUENCE cron.jobid_seq;\n"
    "CREATE SEQUENCE cron.runid_seq;\n"
    "CREATE TABLE cron.job (\n"
    "  jobid bigint PRIMARY KEY DEFAULT nextval('cron.jobid_seq'),\n"
    "  schedule text NOT NULL,\n"
    "  command text NOT NULL,\n"
    "  nodename text NOT NULL DEFAULT 'localhost',\n"
    "  nodeport int NOT NULL DEFAULT current_setting('port')::int,\n"
    "  database text NOT NULL DEFAULT current_database(),\n"
    "  username text NOT NULL DEFAULT current_user,\n"
    "  active boolean NOT NULL DEFAULT true,\n"
    "  jobname text,\n"
    "  CONSTRAINT jobname_username_uniq UNIQUE (jobname, username));\n"
    "CREATE TABLE cron.job_run_details (\n"
    "  jobid bigint, runid bigint PRIMARY KEY DEFAULT nextval('cron.runid_seq'), job_pid int, database text,\n"
    "  username text, command text, status text, return_message text, start_time timestamptz, end_time timestamptz);\n"
    "SELECT pg_extension_config_dump(t::regclass, '')\n"
    "FROM unnest('{cron.job,cron.jobid_seq,cron.job_run_details,cron.runid_seq}'::text[]) t;\n"

    "CREATE FUNCTION cron.check_job(job_database text, job_user text) RETURNS void" JOB_FUNCTION
    "BEGIN\n"
    "  IF NOT has_database_privilege(job_user, job_database, 'CONNECT') THEN\n"
    "    RAISE insufficient_privilege USING\n"
    "      MESSAGE = format('role \"%s\" does not have CONNECT privilege on database \"%s\"', job_user, job_database);\n"
    "  ELSIF NOT (SELECT rolcanlogin FROM pg_roles WHERE rolname = job_user) THEN\n"
    "    RAISE insufficient_privilege USING MESSAGE = format('role \"%s\" can not log in', job_user);\n"
    "  END IF;\n"
    "END $$;\n"
    "CREATE FUNCTION cron.schedule(schedule text, command text) RETURNS bigint STRICT" JOB_FUNCTION
    "DECLARE id bigint;\n"
    "BEGIN\n"
    "  PERFORM cron.check_job(current_database(), current_user);\n"
    "  INSERT INTO cron.job (schedule, command) VALUES ($1, $2) RETURNING jobid INTO id;\n"
    "  RETURN id;\n"
    "END $$;\n"
    "CREATE FUNCTION cron.schedule(job_name text, schedule text, command text) RETURNS bigint" JOB_FUNCTION
    "DECLARE id bigint;\n"
    "BEGIN\n"
    "  PERFORM cron.check_job(current_database(), current_user);\n"
    "  INSERT INTO cron.job (jobname, schedule, command) VALUES ($1, $2, $3)\n"
    "  ON CONFLICT ON CONSTRAINT jobname_username_uniq\n"
    "  DO UPDATE SET schedule = $2, command = $3, database = current_database() RETURNING jobid INTO id;\n"
    "  RETURN id;\n"
    "END $$;\n"
    "CREATE FUNCTION cron.schedule_in_database(job_name text, schedule text, command text, database text,\n"
    "  username text DEFAULT NULL, active boolean DEFAULT true) RETURNS bigint" JOB_FUNCTION
    "DECLARE id bigint;\n"
    "BEGIN\n"
    "  PERFORM cron.check_job($4, coalesce($5, current_user));\n"
    "  INSERT INTO cron.job (jobname, schedule, command, database, username, active)\n"
    "  VALUES ($1, $2, $3, $4, coalesce($5, current_user), $6) ON CONFLICT ON CONSTRAINT jobname_username_uniq\n"
    "  DO UPDATE SET schedule = $2, command = $3, database = $4 RETURNING jobid INTO id;\n"
    "  RETURN id;\n"
    "END $$;\n"
    "CREATE FUNCTION cron.alter_job(job_id bigint, schedule text DEFAULT NULL, command text DEFAULT NULL,\n"
    "  database text DEFAULT NULL, username text DEFAULT NULL, active boolean DEFAULT NULL) RETURNS void" JOB_FUNCTION
    "DECLARE changed cron.job;\n"
    "BEGIN\n"
    "  UPDATE cron.job j SET schedule = coalesce($2, j.schedule), command = coalesce($3, j.command),\n"
    "    database = coalesce($4, j.database), username = coalesce($5, j.username), active = coalesce($6, j.active)\n"
    "  WHERE j.jobid = $1 RETURNING j.* INTO changed;\n"
    "  IF NOT FOUND THEN\n"
    "    RAISE undefined_object USING MESSAGE = format('could not find valid entry for job %s', $1);\n"
    "  ELSIF $4 IS NOT NULL OR $5 IS NOT NULL THEN\n"
    "    PERFORM cron.check_job(changed.database, changed.username);\n"
    "  END IF;\n"
    "END $$;\n"
    "CREATE FUNCTION cron.unschedule(job_id bigint) RETURNS boolean STRICT" JOB_FUNCTION
    "BEGIN\n"
    "  DELETE FROM cron.job WHERE jobid = $1;\n"
    "  IF FOUND THEN RETURN true; END IF;\n"
    "  RAISE undefined_object USING MESSAGE = format('could not find valid entry for job %s', $1);\n"
    "END $$;\n"
    "CREATE FUNCTION cron.unschedule(job_name text) RETURNS boolean STRICT" JOB_FUNCTION
    "BEGIN\n"
    "  DELETE FROM cron.job WHERE jobname = $1 AND username = current_user;\n"
    "  IF FOUND THEN RETURN true; END IF;\n"
    "  RAISE undefined_object USING MESSAGE = format('could not find valid entry for job %L', $1);\n"
    "END $$;\n"
    "REVOKE ALL ON FUNCTION cron.schedule_in_database, cron.alter_job FROM PUBLIC;\n"
    "GRANT EXECUTE ON FUNCTION cron.schedule_in_database, cron.alter_job TO pg_administrator WITH GRANT OPTION;\n"

    "CREATE FUNCTION cron.job_cache_invalidate() RETURNS trigger LANGUAGE c AS 'MODULE_PATHNAME', 'cron_job_changes';\n"
    "CREATE TRIGGER cron_job_cache_invalidate BEFORE INSERT OR UPDATE OR DELETE ON cron.job\n"
    "FOR EACH ROW EXECUTE FUNCTION cron.job_cache_invalidate();\n"
    "ALTER TABLE cron.job ENABLE ALWAYS TRIGGER cron_job_cache_invalidate, ENABLE ROW LEVEL SECURITY;\n"
    "ALTER TABLE cron.job_run_details ENABLE ROW LEVEL SECURITY;\n"
    "CREATE POLICY cron_job_policy ON cron.job USING (username = current_user)\n"
    "WITH CHECK (username = current_user AND (database = current_database() OR has_function_privilege(\n"
    "  'cron.schedule_in_database(text,text,text,text,text,boolean)', 'EXECUTE')));\n"
    "CREATE POLICY cron_job_run_details_policy ON cron.job_run_details USING (username = current_user);\n"
    "GRANT USAGE ON cron.jobid_seq TO PUBLIC;\n"
    "GRANT SELECT, DELETE, INSERT (schedule, command, database, username, active, jobname),\n"
    "  UPDATE (schedule, command, database, username, active, jobname) ON cron.job TO PUBLIC;\n"
    "GRANT SELECT, DELETE ON cron.job_run_details TO PUBLIC;\n";
/* clang-format on */

const Extension pg_cron_extension = {.name = "pg_cron",
                                     .version = "1.6",
                                     .comment = "runs SQL commands on a schedule",
                                     .is_guarded = true,
                                     .has_routines = true,
                                     .format = 4,
                                     .schema = "pg_catalog",
                                     .script = pg_cron};

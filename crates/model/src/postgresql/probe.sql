-- What patrolint asks PostgreSQL 10 to 19. Each section is one SELECT that returns one jsonb value.
--
-- The output is pasted into tickets. It must hold no user data, no query text, no connection string, no option or error text of
-- pg_hba.conf, and no text setting that is not known to be harmless.
--
-- Each section has its shape in crates/evidence/src/probe_shapes.json.
--
-- A section begins with its name and these words:
--   since=, before=  the versions that it runs on
--   monitor          it needs pg_monitor, without which its views silently hide rows or columns
--   superuser        it needs a superuser
--   databases        it runs in each database of the leader, and the lists are joined
--   revision=        the revision of this file that added it. `server` states the newest, so an older probe is whole without it.
--   thorough         a live run asks it only with --thorough, and a probe is whole without it
--   repeat           it runs again after the sampling interval, and the lists are joined
--
-- A backslash occurs only in E'' strings, so nothing depends on standard_conforming_strings. A column that only some versions have is
-- read through to_jsonb, and is null on the others.

-- @section server
SELECT jsonb_build_object(
  'revision', 7,
  'version_num', current_setting('server_version_num')::int,
  'version', substring(current_setting('server_version') FROM '^[0-9a-z.]+'),
  'in_recovery', pg_is_in_recovery(),
  'now', extract(epoch FROM clock_timestamp()),
  'started_at', extract(epoch FROM pg_postmaster_start_time()),
  'cluster_name', current_setting('cluster_name'),
  'address', host(inet_server_addr()),
  'port', inet_server_port(),
  'read_only', current_setting('default_transaction_read_only')::boolean,
  'read_only_source', (SELECT source FROM pg_settings WHERE name = 'default_transaction_read_only'
                         AND current_setting('default_transaction_read_only')::boolean),
  'can_monitor', pg_has_role('pg_monitor', 'USAGE'),
  'is_superuser', current_setting('is_superuser')::boolean,
  'application_name', (
    -- The pattern steps over whole pairs, so it cannot match inside a quoted password.
    SELECT regexp_replace(substring(setting FROM '^(?: *[a-z_]+=' || value || ' )* *application_name=(' || value || ')'),
                          E'^''|''$|\\\\(.)', E'\\1', 'g')
    FROM pg_settings, (VALUES (E'(?:''(?:[^''\\\\]|\\\\.)*''|(?:[^ ''\\\\]|\\\\.)+)')) pattern (value)
    WHERE name = 'primary_conninfo'),
  'slot_name', nullif(current_setting('primary_slot_name', true), ''),
  'databases', (
    SELECT coalesce(jsonb_agg(datname), '[]')
    FROM (SELECT datname FROM pg_database WHERE datallowconn AND NOT datistemplate AND datconnlimit <> -2 ORDER BY 1 LIMIT 1000) d))

-- @section sample repeat
-- A standby that has not streamed yet, or that reads from an archive, has replayed more than it has received.
SELECT jsonb_build_array(jsonb_build_object(
  'at', extract(epoch FROM clock_timestamp()),
  'written', CASE WHEN pg_is_in_recovery() THEN greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn())
                  ELSE pg_current_wal_lsn() END - '0/0',
  'replayed', CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() - '0/0' END))

-- @section settings monitor
-- The running settings by name: those that are not at their default, and those that rules compare. A text that is not known to be
-- harmless is "(set)". Of archive_command, `program` is the name of its first word. This section comes before any use of pg_file_settings,
-- which changes pending_restart in the session.
SELECT jsonb_object_agg(name, jsonb_strip_nulls(jsonb_build_object(
  'setting', CASE WHEN vartype <> 'string' OR setting IN ('', '(disabled)') OR is_harmless THEN setting ELSE '(set)' END,
  'shown', CASE WHEN unit IS NOT NULL THEN current_setting(name) END,
  'unit', unit,
  'is_default', nullif(setting = boot_val, false),
  'program', CASE WHEN name = 'archive_command' THEN substring(setting FROM '^ *(?:[[:alnum:]_./-]*/)?([[:alnum:]_.:-]+)(?:[ ;]|$)') END,
  'source', source,
  'file', substring(sourcefile FROM '[^/]*$'),
  'line', sourceline,
  'needs_restart', nullif(context = 'postmaster', false),
  'pending_restart', nullif(pending_restart, false))))
FROM pg_settings,
  LATERAL (SELECT name IN (
    'archive_library', 'cluster_name', 'data_directory', 'DateStyle', 'default_table_access_method', 'default_tablespace',
    'default_text_search_config', 'dynamic_library_path', 'lc_messages', 'lc_monetary', 'lc_numeric', 'lc_time', 'listen_addresses',
    'local_preload_libraries', 'log_destination', 'log_timezone', 'primary_slot_name', 'recovery_target', 'recovery_target_lsn',
    'recovery_target_time', 'recovery_target_timeline', 'recovery_target_xid', 'search_path', 'session_preload_libraries',
    'shared_preload_libraries', 'synchronized_standby_slots', 'synchronous_standby_names', 'temp_tablespaces', 'TimeZone',
    'unix_socket_directories') AS is_harmless) text_setting
WHERE name NOT IN ('statement_timeout', 'lock_timeout', 'search_path', 'transaction_read_only', 'application_name')
  AND (source NOT IN ('default', 'override', 'client', 'session') OR pending_restart OR is_harmless OR name IN (
    'archive_command', 'archive_mode', 'autovacuum', 'block_size', 'data_checksums', 'default_transaction_isolation',
    'default_transaction_read_only', 'fsync', 'full_page_writes', 'hot_standby_feedback', 'huge_pages', 'idle_in_transaction_session_timeout',
    'idle_replication_slot_timeout', 'idle_session_timeout', 'max_connections', 'max_locks_per_transaction',
    'max_logical_replication_workers', 'max_prepared_transactions', 'max_replication_slots', 'max_slot_wal_keep_size',
    'max_standby_streaming_delay', 'max_wal_senders', 'max_wal_size', 'max_worker_processes', 'password_encryption', 'port',
    'recovery_min_apply_delay', 'recovery_target_name', 'reserved_connections', 'restore_command', 'row_security',
    'session_replication_role', 'shared_buffers', 'ssl', 'standard_conforming_strings', 'superuser_reserved_connections',
    'sync_replication_slots', 'synchronous_commit', 'temp_file_limit', 'track_commit_timestamp', 'track_counts', 'transaction_timeout',
    'wal_keep_segments', 'wal_keep_size', 'wal_level', 'wal_log_hints', 'wal_segment_size', 'wal_sender_timeout', 'work_mem'))

-- @section parameters monitor revision=5
-- How this server and its loaded extensions define each parameter, without any value.
SELECT jsonb_object_agg(lower(name), concat_ws(',', context, vartype, min_val, max_val, unit))
FROM (SELECT * FROM pg_settings ORDER BY name LIKE '%.%', name LIMIT 2000) s

-- @section overrides
-- What ALTER DATABASE and ALTER ROLE have set, of the few settings that rules read.
SELECT coalesce(jsonb_agg(o), '[]') FROM (
  SELECT d.datname AS database, r.rolname AS role, split_part(pair, '=', 1) AS name, lower(split_part(pair, '=', 2)) AS setting,
    CASE WHEN s.setrole = 0 AND s.setdatabase <> 0 THEN 'DATABASE ' || quote_ident(d.datname)
         ELSE concat('ROLE ', coalesce(quote_ident(r.rolname), 'ALL'), ' IN DATABASE ' || quote_ident(d.datname)) END AS target
  FROM pg_db_role_setting s
    LEFT JOIN pg_database d ON d.oid = s.setdatabase
    LEFT JOIN pg_roles r ON r.oid = s.setrole,
    unnest(s.setconfig) pair
  WHERE split_part(pair, '=', 1) IN ('default_transaction_read_only', 'synchronous_commit')
  ORDER BY 1, 2, 3 LIMIT 100) o

-- @section file_errors superuser
-- What in the configuration files keeps the server from starting. pg_file_settings has the same error for an invalid value and for
-- a valid one that needs a restart. Reading it sets pending_restart for the valid one, and OFFSET 0 makes pg_settings be read after it.
-- Some values are checked against the catalog in a session, but not at the start. An extension ignores an invalid value.
SELECT coalesce(jsonb_agg(e), '[]') FROM (
  SELECT f.sourcefile AS path, substring(f.sourcefile FROM '[^/]*$') AS file, f.sourceline AS line,
    (SELECT s.name FROM pg_settings s WHERE lower(s.name) = lower(f.name)) AS name,
    CASE WHEN f.error = 'setting could not be applied' THEN 'value'
         WHEN f.error LIKE 'unrecognized configuration parameter%' THEN 'name'
         WHEN f.error LIKE 'could not open%' THEN 'include'
         ELSE 'syntax' END AS kind
  FROM pg_file_settings f
  WHERE f.error NOT LIKE '%cannot be changed without restarting%'
    AND NOT (f.error = 'setting could not be applied' AND (
      f.name ~* '[.]|^(default_(tablespace|text_search_config|table_access_method)|temp_tablespaces|synchronized_standby_slots|transaction_(read_only|isolation|deferrable))$'
      OR EXISTS (SELECT FROM pg_settings s WHERE lower(s.name) = lower(f.name) AND s.pending_restart OFFSET 0)))
  ORDER BY f.seqno LIMIT 20) e

-- @section file_settings superuser
-- By name, what the files say, and so what holds after the next reload or restart. Patroni passes some settings on the command line
-- too; for those only its own file counts, and `is_ignored` marks an entry of ALTER SYSTEM that has no effect. `pending_restart`
-- was set by the section before, also for a change that has not been reloaded.
WITH entries AS (
  SELECT lower(name) AS key, setting, sourcefile, sourceline, seqno, sourcefile = current_setting('config_file') AS is_patronis
  FROM pg_file_settings WHERE name IS NOT NULL),
chosen AS (
  SELECT DISTINCT ON (s.name) s.name, s.vartype, s.source, s.pending_restart, e.*
  FROM entries e JOIN pg_settings s ON lower(s.name) = e.key
  ORDER BY s.name, s.source = 'command line' AND e.is_patronis DESC, e.seqno DESC)
SELECT coalesce(jsonb_object_agg(name, jsonb_strip_nulls(jsonb_build_object(
  'setting', CASE
    WHEN vartype IN ('bool', 'enum') AND lower(setting) IN ('on', 'true', 'yes', '1', 't', 'y') THEN 'on'
    WHEN vartype IN ('bool', 'enum') AND lower(setting) IN ('off', 'false', 'no', '0', 'f', 'n') THEN 'off'
    WHEN vartype <> 'string' THEN left(CASE vartype WHEN 'enum' THEN lower(setting) ELSE setting END, 40)
    WHEN setting = '' OR name IN ('archive_library', 'shared_preload_libraries', 'synchronous_standby_names', 'listen_addresses',
      'synchronized_standby_slots', 'search_path', 'TimeZone', 'default_tablespace') THEN setting
    ELSE '(set)' END,
  'program', CASE WHEN name = 'archive_command' THEN substring(setting FROM '^ *(?:[[:alnum:]_./-]*/)?([[:alnum:]_.:-]+)(?:[ ;]|$)') END,
  'file', substring(sourcefile FROM '[^/]*$'),
  'line', sourceline,
  'pending_restart', nullif(pending_restart AND source <> 'command line', false),
  'overrides_patroni', (SELECT true FROM entries p WHERE p.key = c.key AND p.is_patronis AND p.seqno < c.seqno AND NOT c.is_patronis
                          AND lower(p.setting) <> lower(c.setting) LIMIT 1),
  'is_ignored', (SELECT true FROM entries a WHERE c.source = 'command line' AND a.key = c.key AND a.seqno > c.seqno
                   AND lower(a.setting) <> lower(c.setting) LIMIT 1)))), '{}')
FROM chosen c

-- @section libraries since=110000 superuser
-- The libraries that the next start loads, looked up as PostgreSQL does. PostgreSQL 10 cannot see files outside its data directory.
WITH next AS (
  SELECT DISTINCT ON (lower(name)) lower(name) AS name, setting, substring(sourcefile FROM '[^/]*$') AS file, sourceline AS line
  FROM pg_file_settings WHERE name ~* '^(shared_preload_libraries|session_preload_libraries|archive_library|dynamic_library_path)$'
  ORDER BY lower(name), seqno DESC),
place AS (
  SELECT setting AS libdir, coalesce((SELECT setting FROM next WHERE name = 'dynamic_library_path'), '$libdir') AS search
  FROM pg_config WHERE name = 'PKGLIBDIR')
SELECT coalesce(jsonb_agg(l), '[]') FROM (
  SELECT next.name AS setting, library AS name, file, line, EXISTS (
    SELECT FROM unnest(CASE WHEN library LIKE '%/%' THEN ARRAY[''] ELSE string_to_array(replace(search, ':', '/:') || '/', ':') END) folder,
      unnest(ARRAY['', '.so', '.dylib', '.dll']) suffix
    WHERE library <> '' AND NOT (pg_stat_file(replace(folder || library, '$libdir', libdir) || suffix, true)).isdir) AS is_installed
  FROM next, place,
    regexp_matches(next.setting, '"([^"]*)"|([^, ][^,]*)', 'g') word,
    LATERAL (SELECT coalesce(word[1], btrim(word[2])) AS library) named
  WHERE next.name <> 'dynamic_library_path' LIMIT 100) l

-- @section installed since=110000 superuser
-- The libraries and programs of this installation.
WITH folders AS (SELECT max(setting) FILTER (WHERE name = 'PKGLIBDIR') AS libdir, max(setting) FILTER (WHERE name = 'BINDIR') AS bindir
                 FROM pg_config)
SELECT jsonb_build_object(
  'bin_dir', bindir,
  'missing_programs', (
    SELECT coalesce(jsonb_agg(program), '[]') FROM unnest(ARRAY['postgres', 'pg_ctl', 'pg_controldata', 'pg_rewind', 'pg_basebackup']) program
    WHERE (pg_stat_file(bindir || '/' || program, true)).size IS NULL AND (pg_stat_file(bindir || '/' || program || '.exe', true)).size IS NULL),
  'libraries', (
    SELECT coalesce(jsonb_agg(name), '[]') FROM (
      SELECT DISTINCT substring(file FROM '^(.*)[.]') AS name
      FROM unnest(string_to_array(replace(current_setting('dynamic_library_path'), '$libdir', libdir), ':') || libdir) folder,
        pg_ls_dir(folder, true, false) file
      WHERE file ~ '[.](so|dylib|dll)$' AND file !~ '_and_|^lib' ORDER BY 1 LIMIT 1000) l))
FROM folders

-- @section paths since=110000 superuser
-- The files and directories that the next start needs.
WITH next AS (
  SELECT jsonb_object_agg(lower(name), setting ORDER BY seqno) AS value FROM pg_file_settings WHERE name IS NOT NULL),
wanted AS (
  SELECT name, coalesce(value ->> name, fallback) AS path, false AS is_directory
  FROM next, (VALUES ('ssl_cert_file', 'server.crt'), ('ssl_key_file', 'server.key'), ('ssl_ca_file', ''), ('ssl_crl_file', '')) v (name, fallback)
  WHERE value ->> 'ssl' ~* '^(on|t|y|1)'
  UNION ALL
  SELECT 'unix_socket_directories', btrim(path, ' "'), true
  FROM next, unnest(string_to_array(value ->> 'unix_socket_directories', ',')) path WHERE btrim(path, ' "') NOT LIKE '@%'
  UNION ALL
  -- PostgreSQL creates the last part of log_directory itself.
  SELECT 'log_directory', substring(value ->> 'log_directory' FROM '^(.+)/[^/]+/*$'), true
  FROM next WHERE value ->> 'logging_collector' ~* '^(on|t|y|1)'
  UNION ALL
  SELECT 'hba_file', nullif(value ->> 'hba_file', current_setting('hba_file')), false FROM next
  UNION ALL
  SELECT 'tablespace', pg_tablespace_location(oid), true FROM pg_tablespace)
SELECT coalesce(jsonb_agg(jsonb_build_object(
  'setting', name, 'path', path, 'exists', CASE
    -- The mount point of a tablespace is there also when nothing is mounted.
    WHEN name = 'tablespace' THEN EXISTS (SELECT FROM pg_ls_dir(path, true, false) entry WHERE entry LIKE 'PG%')
    ELSE coalesce(f.isdir = is_directory AND (is_directory OR f.size > 0), false) END)), '[]')
FROM wanted LEFT JOIN LATERAL pg_stat_file(nullif(path, ''), true) f ON true WHERE path <> ''

-- @section archive_paths since=110000 superuser
-- Whether the program of archive_command exists, if it is named with its path, and the directory that a plain cp writes to.
WITH command AS (
  SELECT setting FROM pg_file_settings WHERE lower(name) = 'archive_command' ORDER BY seqno DESC LIMIT 1)
SELECT coalesce(jsonb_agg(jsonb_build_object('kind', kind, 'path', path, 'exists', (pg_stat_file(path, true)).size IS NOT NULL)), '[]')
FROM command, LATERAL (VALUES
  ('program', substring(setting FROM '^ *(/[[:alnum:]_./-]+)(?: |$)')),
  ('directory', substring(setting FROM '^ *(?:test [^&;|]*&& *)?(?:/usr)?(?:/bin/)?cp +(?:-[a-z]+ +)*"?%p"? +"?(/[[:alnum:]_./-]+)/(?:%f)?"? *$'))
  ) v (kind, path)
WHERE path IS NOT NULL

-- @section data_files superuser
-- Files in the data directory that change how the server starts.
SELECT coalesce(jsonb_agg(file), '[]')
FROM unnest(ARRAY['backup_label', 'recovery.conf']) file
WHERE (pg_stat_file(file, true)).size IS NOT NULL

-- @section memory since=110000 superuser
-- The memory of a Linux host in bytes. Elsewhere the object is empty.
WITH kernel AS (
  SELECT jsonb_object_agg(pair[1], pair[2]::bigint) AS value
  FROM regexp_matches(pg_read_file('/proc/meminfo', 0, 8192, true), '^(MemTotal|SwapTotal|Hugetlb|HugePages_Total|Hugepagesize): +([0-9]+)', 'gn') pair)
SELECT jsonb_strip_nulls(jsonb_build_object(
  'total_bytes', (value ->> 'MemTotal')::bigint * 1024,
  'swap_bytes', (value ->> 'SwapTotal')::bigint * 1024,
  'huge_page_bytes', coalesce((value ->> 'Hugetlb')::bigint, (value ->> 'HugePages_Total')::bigint * (value ->> 'Hugepagesize')::bigint) * 1024))
FROM kernel

-- @section suspended since=110000 superuser revision=4
-- The server's processes that a signal has stopped, on Linux. A young process is left out, because it may end while its file is read.
SELECT coalesce(jsonb_agg(jsonb_build_object('pid', pid, 'name', backend_type)), '[]')
FROM (SELECT pid, backend_type FROM pg_stat_activity WHERE backend_start < now() - interval '2 s' ORDER BY datid NULLS FIRST LIMIT 2000) a
WHERE pg_read_file('/proc/' || pid || '/stat', 0, 64, true) LIKE '%) T %'

-- @section ports since=110000 superuser revision=4
-- The TCP ports on which a Linux host listens, and whether another host is connected to each. Ephemeral ports are left out.
WITH sockets AS (
  SELECT ('x' || field[2])::bit(16)::int AS port, field[4] = '0A' AS listens, field[1] <> field[3] AS is_remote
  FROM unnest(ARRAY['tcp', 'tcp6']) file,
    regexp_matches(pg_read_file('/proc/net/' || file, 0, 262144, true), ': ([0-9A-F]+):([0-7]...) ([0-9A-F]+):.... (0[1A]) ', 'g') field
  WHERE field[1] !~ '7F$|^0{24}01000000$')
SELECT coalesce(jsonb_agg(p), '[]') FROM (
  SELECT port, bool_or(is_remote AND NOT listens) AS is_used FROM sockets GROUP BY 1 HAVING bool_or(listens) ORDER BY 1 LIMIT 200) p

-- @section hba superuser
-- pg_hba.conf as it is on disk. A line that only cannot match, such as hostssl without TLS, has an error too, but keeps its type.
-- `rules` has a row for each database and user of a line that can match over IPv4. `first` and `last` are the ends of its network, as
-- lists of four numbers. What cannot be decided here (a host name, a pattern, an unknown role) matches if it admits, and not if it rejects.
WITH lines AS (SELECT row_number() OVER () AS position, to_jsonb(rule) ->> 'file_name' AS file, * FROM pg_hba_file_rules rule),
rules AS (
  SELECT position, file, line_number, db, role, address, auth_method <> 'reject' AS admits,
    CASE WHEN netmask IS NULL THEN address ELSE address || '/' || masklen(inet_merge(address::inet & netmask::inet, address::inet | ~ netmask::inet)) END AS network,
    CASE WHEN netmask IS NOT NULL THEN address::inet & netmask::inet ELSE '0.0.0.0' END AS first,
    CASE WHEN netmask IS NOT NULL THEN address::inet | ~ netmask::inet ELSE '255.255.255.255' END AS last
  FROM lines, unnest(database) db, unnest(user_name) role
  WHERE type <> 'local' AND address NOT LIKE '%:%' AND (auth_method <> 'reject' OR netmask IS NOT NULL OR address = 'all')
    AND CASE type WHEN 'hostssl' THEN current_setting('ssl')::boolean
                  WHEN 'hostnossl' THEN auth_method <> 'reject' OR NOT current_setting('ssl')::boolean
                  WHEN 'hostgssenc' THEN auth_method <> 'reject' ELSE true END)
SELECT jsonb_build_object(
  'path', current_setting('hba_file'),
  'lines', (SELECT count(*) FROM lines),
  'invalid_file', (SELECT min(file) FROM lines WHERE type IS NULL),
  'invalid_lines', (SELECT coalesce(jsonb_agg(line_number), '[]') FROM lines
                    WHERE type IS NULL AND file IS NOT DISTINCT FROM (SELECT min(file) FROM lines WHERE type IS NULL)),
  'rules', (SELECT coalesce(jsonb_agg(r), '[]') FROM (
    SELECT file, line_number AS line, db AS database, role AS user, network, admits,
      string_to_array(host(first), '.')::int[] AS first, string_to_array(host(last), '.')::int[] AS last,
      db = 'replication' AND 'replication' = ANY (purposes) AS for_replication,
      (db IN ('all', 'postgres', current_database()) OR admits AND db ~ '^(/|same)') AND 'rewind' = ANY (purposes) AS for_rewind
    FROM rules, LATERAL (SELECT ARRAY(
      SELECT purpose FROM (VALUES ('replication', :'replication_user'), ('rewind', :'rewind_user')) wanted (purpose, name)
      WHERE role IN ('all', name) OR admits AND (name = '' OR role LIKE '/%') OR role LIKE '+%' AND EXISTS (
        SELECT FROM pg_roles u, pg_roles g
        WHERE u.rolname = name AND g.rolname = substr(role, 2) AND (admits OR NOT u.rolsuper) AND pg_has_role(u.oid, g.oid, 'MEMBER'))
      ) AS purposes) matched
    ORDER BY position LIMIT 2000) r))

-- @section roles
-- The roles that Patroni replicates and rewinds with. If the first is not given, it is the one that all receivers of WAL use.
-- The rights are those in the connected database.
SELECT coalesce(jsonb_object_agg(purpose, jsonb_build_object(
  'name', name,
  'identifier', quote_ident(name),
  'exists', r.oid IS NOT NULL,
  'can_login', rolcanlogin,
  'is_superuser', rolsuper,
  'can_replicate', rolreplication OR rolsuper,
  'connection_limit', rolconnlimit,
  'valid_until', CASE WHEN rolvaliduntil = '-infinity' THEN 0 WHEN isfinite(rolvaliduntil) THEN extract(epoch FROM rolvaliduntil) END,
  'database', current_database(),
  'can_connect', has_database_privilege(r.oid, current_database(), 'CONNECT'),
  'denied_functions', (
    SELECT coalesce(jsonb_agg(signature), '[]')
    FROM unnest(ARRAY['pg_ls_dir(text, boolean, boolean)', 'pg_stat_file(text, boolean)', 'pg_read_binary_file(text)',
                      'pg_read_binary_file(text, bigint, bigint, boolean)']) signature
    WHERE purpose = 'rewind' AND NOT has_function_privilege(r.oid, signature, 'EXECUTE')))), '{}')
FROM (VALUES ('replication', coalesce(nullif(:'replication_user', ''), (
               SELECT min(usename::text) FROM pg_stat_replication HAVING count(DISTINCT usename) = 1))),
             ('rewind', :'rewind_user')) wanted (purpose, name)
  LEFT JOIN pg_roles r ON rolname = name
WHERE name <> ''

-- @section archiver
SELECT jsonb_build_object(
  'archived', archived_count,
  'failed', failed_count,
  'last_archived_at', extract(epoch FROM last_archived_time),
  'last_failed_at', extract(epoch FROM last_failed_time),
  'last_failed_wal', last_failed_wal,
  'is_failing', coalesce(last_failed_time > coalesce(last_archived_time, '-infinity'), false))
FROM pg_stat_archiver

-- @section archive_backlog since=120000 monitor
SELECT jsonb_build_object('ready', count(*), 'oldest_at', extract(epoch FROM min(modification)))
FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready'

-- @section archive_backlog before=120000 superuser
SELECT jsonb_build_object(
  'ready', count(*), 'oldest_at', extract(epoch FROM (pg_stat_file('pg_wal/archive_status/' || min(name), true)).modification))
FROM pg_ls_dir('pg_wal/archive_status') name WHERE name LIKE '%.ready'

-- @section slots
SELECT coalesce(jsonb_agg(s), '[]') FROM (
  SELECT slot_name AS name, slot_type AS type, plugin, database, active, active_pid AS pid, temporary,
    here - restart_lsn AS retained_bytes, here - confirmed_flush_lsn AS unconfirmed_bytes,
    greatest(age(xmin), age(catalog_xmin)) AS xmin_age,
    newer -> 'wal_status' AS wal_status, newer -> 'safe_wal_size' AS safe_wal_size,
    coalesce(newer ->> 'wal_status' = 'lost' OR newer ->> 'conflicting' = 'true' OR newer ->> 'invalidation_reason' IS NOT NULL, false) AS is_lost,
    coalesce(newer ->> 'failover' = 'true', false) AS failover, coalesce(newer ->> 'synced' = 'true', false) AS synced
  FROM pg_replication_slots slot, to_jsonb(slot) newer,
    LATERAL (SELECT CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END AS here) wal
  ORDER BY 1 LIMIT 500) s

-- @section senders monitor
-- Who receives WAL from this server. A logical consumer is connected to a database.
SELECT coalesce(jsonb_agg(s), '[]') FROM (
  SELECT r.pid, r.application_name AS name, r.usename AS user, host(r.client_addr) AS address, r.state, r.sync_state,
    a.datname IS NOT NULL AS is_logical, slot.slot_name AS slot,
    CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END
      - CASE WHEN a.datname IS NULL THEN r.write_lsn ELSE coalesce(r.flush_lsn, r.write_lsn) END AS lag_bytes,
    coalesce(r.flush_lsn, r.write_lsn) - '0/0' AS confirmed, r.write_lsn - '0/0' AS written,
    round(extract(epoch FROM clock_timestamp() - (to_jsonb(r) ->> 'reply_time')::timestamptz)) AS silent_seconds
  FROM pg_stat_replication r
    LEFT JOIN pg_stat_activity a ON a.pid = r.pid
    LEFT JOIN pg_replication_slots slot ON slot.active_pid = r.pid
  ORDER BY 2, 1 LIMIT 200) s

-- @section recovery monitor
SELECT jsonb_build_object(
  'is_paused', CASE WHEN pg_is_in_recovery() THEN pg_is_wal_replay_paused() ELSE false END,
  'receiver', (SELECT status FROM pg_stat_wal_receiver),
  'waits_for', (SELECT CASE WHEN wait_event_type IN ('Lock', 'BufferPin') OR wait_event = 'BufferCleanup'
                              OR wait_event LIKE 'RecoveryConflict%' THEN 'query'
                            WHEN wait_event = 'RecoveryApplyDelay' THEN 'delay' END
                FROM pg_stat_activity WHERE backend_type = 'startup'))

-- @section connections monitor
-- The sessions of clients, without this one.
SELECT jsonb_build_object(
  'count', count(*),
  'with_tls', count(*) FILTER (WHERE ssl))
FROM pg_stat_activity LEFT JOIN pg_stat_ssl USING (pid) WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()

-- @section clients monitor revision=3
-- Who is connected, as pg_hba.conf sees it. `groups` are the roles that a line with + would match. Patroni's own sessions stay on their
-- member. An expired password counts only where one is asked for, so that is left to the rule.
SELECT coalesce(jsonb_agg(to_jsonb(c) - 'usesysid' - 'datid' || jsonb_build_object(
  'groups', (WITH RECURSIVE groups (id) AS (SELECT usesysid UNION SELECT roleid FROM pg_auth_members, groups WHERE member = id)
             SELECT jsonb_agg(pg_get_userbyid(id)) FROM groups),
  'may_connect', coalesce(rolcanlogin AND datallowconn AND has_database_privilege(r.oid, d.oid, 'CONNECT')
                          AND (rolsuper OR rolconnlimit <> 0 AND datconnlimit <> 0), false),
  'is_expired', coalesce(rolvaliduntil < now(), false))), '[]')
FROM (
  SELECT usename AS user, datname AS database, host(client_addr) AS address, coalesce(ssl, false) AS tls, usesysid, datid,
    bool_and(application_name = 'psql' AND state = 'idle') IS TRUE AS is_idle_psql
  FROM pg_stat_activity LEFT JOIN pg_stat_ssl USING (pid)
  WHERE backend_type IN ('client backend', 'walsender') AND usename IS NOT NULL AND datname IS NOT NULL
    AND pid <> pg_backend_pid() AND application_name !~ '^Patroni( |$)'
    -- A pooler lends its connection to the login of --client-dsn, and renames it. That one is old or local, and still counts.
    AND NOT (application_name = 'patrolint' AND (usename IN (current_user, :'rewind_user')
             OR backend_start > now() - interval '5 s' AND coalesce(host(client_addr), '::1') NOT IN ('::1', '127.0.0.1')))
  GROUP BY 1, 2, 3, 4, 5, 6 ORDER BY 1, 2, 3, 4 LIMIT 2000) c
  LEFT JOIN pg_roles r ON r.oid = usesysid
  LEFT JOIN pg_database d ON d.oid = datid

-- @section access superuser revision=3
-- The valid lines of pg_hba.conf, and the roles whose password is stored in a form that SCRAM cannot use.
SELECT jsonb_build_object(
  'lines', (SELECT coalesce(jsonb_agg(l), '[]') FROM (
    SELECT coalesce(to_jsonb(rule) ->> 'file_name', current_setting('hba_file')) AS file, line_number AS line, type,
      database AS databases, user_name AS users, address, netmask, auth_method AS method,
      EXISTS (SELECT FROM unnest(options) option WHERE option LIKE 'clientcert=%') AS needs_certificate
    FROM pg_hba_file_rules rule WHERE type IS NOT NULL LIMIT 2000) l),
  'md5_roles', (SELECT coalesce(jsonb_agg(rolname), '[]') FROM (
    SELECT rolname FROM pg_authid WHERE rolpassword LIKE 'md5%' ORDER BY 1 LIMIT 2000) r))

-- @section transactions monitor
-- The oldest transactions of clients. `exclusive_locks` counts relations that are locked as DDL locks them.
WITH old AS (
  SELECT * FROM pg_stat_activity
  WHERE backend_type = 'client backend' AND pid <> pg_backend_pid() AND xact_start < clock_timestamp() - interval '2 s'
  ORDER BY xact_start LIMIT 20),
locks AS (
  SELECT pid FROM pg_locks
  WHERE locktype = 'relation' AND granted AND mode IN ('AccessExclusiveLock', 'ExclusiveLock', 'ShareRowExclusiveLock', 'ShareLock'))
SELECT coalesce(jsonb_agg(jsonb_build_object(
  'pid', pid, 'user', usename, 'database', datname, 'application', application_name, 'state', state,
  'seconds', round(extract(epoch FROM clock_timestamp() - xact_start)),
  'has_written', backend_xid IS NOT NULL,
  'is_waiting', coalesce(wait_event_type = 'Lock' OR wait_event = 'SyncRep', false),
  -- Each read of pg_locks copies the whole lock table. This subquery does not depend on the row, so it runs at most once.
  'exclusive_locks', cardinality(array_positions(ARRAY(SELECT pid FROM locks), pid)))
  ORDER BY xact_start), '[]')
FROM old

-- @section waits monitor revision=6
-- The commits that wait for a standby, and the sessions at the head of each queue for a lock. A prepared transaction has the pid 0.
-- pg_blocking_pids locks the lock table, so it is called only for the oldest waiters.
WITH sessions AS (
  SELECT *, round(extract(epoch FROM clock_timestamp() - query_start)) AS seconds FROM pg_stat_activity WHERE backend_type = 'client backend'),
waiters AS (
  SELECT pid, seconds, pg_blocking_pids(pid) AS blockers
  FROM (SELECT * FROM sessions WHERE wait_event_type = 'Lock' AND seconds >= 2 ORDER BY seconds DESC LIMIT 100) oldest)
SELECT jsonb_build_object(
  'commits', count(*),
  'commit_seconds', max(seconds),
  'blockers', (SELECT coalesce(jsonb_agg(b), '[]') FROM (
    SELECT blocker AS pid, a.usename AS user, a.application_name AS application, a.state, count(DISTINCT w.pid) AS waiting,
      max(w.seconds) AS wait_seconds
    FROM waiters w, unnest(w.blockers) blocker LEFT JOIN pg_stat_activity a ON a.pid = blocker
    WHERE a.wait_event_type IS DISTINCT FROM 'Lock' AND a.wait_event IS DISTINCT FROM 'SyncRep'
    GROUP BY 1, 2, 3, 4 ORDER BY 6 DESC LIMIT 10) b))
FROM sessions WHERE wait_event = 'SyncRep'

-- @section writes monitor repeat revision=7
-- What shows whether a primary takes writes. Only a transaction that has written has an ID, so `last_commit`, the newest ID that has
-- committed, advances with writes and never with reads. `waiting` has the sessions that wait for WAL or for a write to a data file.
SELECT jsonb_build_array(jsonb_build_object(
  'at', extract(epoch FROM clock_timestamp()),
  'flushed', CASE WHEN NOT pg_is_in_recovery() THEN pg_current_wal_flush_lsn() - '0/0' END,
  'last_commit', CASE WHEN NOT pg_is_in_recovery() THEN (
    SELECT max(id) FROM txid_snapshot_xmax(txid_current_snapshot()) next, generate_series(greatest(next - 1000, 3), next - 1) id
    WHERE txid_status(id) = 'committed') END,
  'waiting', (SELECT coalesce(jsonb_agg(w), '[]') FROM (
    SELECT pid, wait_event AS event, extract(epoch FROM query_start) AS since FROM pg_stat_activity
    WHERE backend_type = 'client backend' AND wait_event ~* '^(wal(write|sync|init|insert|buf)|datafile(write|extend|sync|immediatesync))'
    ORDER BY query_start LIMIT 20) w)))

-- @section checksum_failures since=120000 revision=7
-- The pages with a wrong checksum that this server has read since its statistics were reset. A shared catalog has no database.
SELECT coalesce(jsonb_agg(c), '[]') FROM (
  SELECT datname AS database, checksum_failures AS count, extract(epoch FROM checksum_last_failure) AS last_at
  FROM pg_stat_database WHERE checksum_failures > 0 ORDER BY checksum_last_failure DESC LIMIT 20) c

-- @section prepared
-- The identifier of a prepared transaction is the application's text, so it is left out.
SELECT coalesce(jsonb_agg(p), '[]') FROM (
  SELECT transaction::text AS xid, owner, database, round(extract(epoch FROM clock_timestamp() - prepared)) AS seconds
  FROM pg_prepared_xacts ORDER BY prepared LIMIT 20) p

-- @section operations since=120000 monitor
-- Index builds and rewrites of tables.
SELECT coalesce(jsonb_agg(o), '[]') FROM (
  SELECT pid, command, p.datname AS database, round(extract(epoch FROM clock_timestamp() - query_start)) AS seconds
  FROM (SELECT pid, command, datname FROM pg_stat_progress_create_index
        UNION ALL SELECT pid, command, datname FROM pg_stat_progress_cluster) p
    JOIN pg_stat_activity USING (pid)
  ORDER BY query_start LIMIT 20) o

-- @section backups monitor
-- Base backups, and the sessions of backup programs.
SELECT coalesce(jsonb_agg(b), '[]') FROM (
  SELECT pid, a.application_name AS application, host(a.client_addr) AS address,
    round(extract(epoch FROM clock_timestamp() - a.backend_start)) AS seconds
  FROM pg_stat_activity a LEFT JOIN pg_stat_replication r USING (pid)
  WHERE r.state = 'backup' OR a.backend_type = 'client backend'
    AND a.application_name ~* '^(pg_dump|pg_dumpall|pg_restore|pgbackrest .backup.|pg_probackup|barman_backup|barman_cloud_backup|wal-g)$'
  ORDER BY a.backend_start LIMIT 20) b

-- @section wraparound
-- The database with the oldest transaction ID that is not frozen.
SELECT jsonb_build_object('database', datname, 'age', age(datfrozenxid)) FROM pg_database ORDER BY age(datfrozenxid) DESC LIMIT 1

-- @section collations
-- The versions of the collation libraries on this host, and the databases that sort with them. PostgreSQL knows the version of the C
-- library since 13.
SELECT jsonb_build_object(
  'libc', (SELECT pg_collation_actual_version(oid) FROM (
    SELECT oid FROM pg_collation WHERE collprovider = 'c' AND collcollate !~* '^(C|POSIX)([.]|$)' ORDER BY oid LIMIT 1) c),
  'icu', (SELECT pg_collation_actual_version(oid) FROM pg_collation WHERE collname = 'und-x-icu' LIMIT 1),
  'databases', (SELECT coalesce(jsonb_agg(d), '[]') FROM (
    SELECT datname AS name, CASE newer ->> 'datlocprovider' WHEN 'i' THEN 'icu' ELSE 'libc' END AS provider
    FROM pg_database db, to_jsonb(db) newer
    WHERE datallowconn AND NOT datistemplate AND CASE newer ->> 'datlocprovider' WHEN 'i' THEN true WHEN 'b' THEN false
                                                   ELSE datcollate !~* '^(C|POSIX)([.]|$)' END
    ORDER BY 1 LIMIT 100) d))

-- @section collation_versions since=150000
-- The databases whose indexes were built with another version of their collation than this host has.
SELECT coalesce(jsonb_agg(d), '[]') FROM (
  SELECT datname AS database, datcollversion AS recorded, actual
  FROM pg_database, pg_database_collation_actual_version(oid) actual
  WHERE datallowconn AND NOT datistemplate AND datcollversion <> actual ORDER BY 1 LIMIT 100) d

-- @section available_extensions
SELECT coalesce(jsonb_object_agg(name, default_version), '{}') FROM (SELECT * FROM pg_available_extensions() ORDER BY 1 LIMIT 1000) e

-- @section extensions databases
-- The installed extensions, each with the libraries of its functions.
SELECT coalesce(jsonb_agg(e), '[]') FROM (
  SELECT current_database() AS database, extname AS name, extversion AS version, (
    SELECT coalesce(jsonb_agg(DISTINCT substring(probin FROM '([^/]*?)(?:[.]so)?$')), '[]')
    FROM pg_depend d JOIN pg_proc p ON p.oid = d.objid
    WHERE d.refclassid = 'pg_extension'::regclass AND d.refobjid = x.oid AND d.classid = 'pg_proc'::regclass AND d.deptype = 'e'
      AND probin IS NOT NULL) AS libraries
  FROM pg_extension x WHERE extname <> 'plpgsql' ORDER BY 2 LIMIT 200) e

-- @section unlogged databases
-- Sizes come from the last VACUUM or ANALYZE, because measuring them would wait for locks. A table that has got rows since then
-- counts as one page.
SELECT coalesce(jsonb_agg(u), '[]') FROM (
  SELECT current_database() AS database, count(*) AS count, (array_agg(oid::regclass::text ORDER BY relpages DESC, oid))[1:3] AS tables,
    sum(greatest(relpages, least(pg_stat_get_live_tuples(oid), 1))) * current_setting('block_size')::int AS bytes
  FROM pg_class WHERE relpersistence = 'u' AND relkind = 'r' HAVING count(*) > 0) u

-- @section dictionary_files since=110000 superuser revision=4
-- The files for text search in this installation.
SELECT coalesce(jsonb_agg(file), '[]') FROM (
  SELECT file FROM pg_config, pg_ls_dir(setting || '/tsearch_data', true, false) file WHERE name = 'SHAREDIR' ORDER BY 1 LIMIT 1000) f

-- @section dictionaries databases revision=4
-- The names of the files that the users' dictionaries read, without their extensions.
SELECT coalesce(jsonb_agg(DISTINCT option[1]), '[]')
FROM pg_ts_dict, regexp_matches(dictinitoption, '(?:file|stopwords|synonyms|rules) = ''([a-z0-9_]+)', 'g') option WHERE oid >= 16384

-- @section foreign_servers databases revision=2
-- Of the options of a foreign server, only its host and port are read.
SELECT coalesce(jsonb_agg(f), '[]') FROM (
  SELECT current_database() AS database, quote_ident(srvname) AS identifier,
    (SELECT option_value FROM pg_options_to_table(srvoptions) WHERE option_name = 'host') AS host,
    coalesce((SELECT option_value FROM pg_options_to_table(srvoptions) WHERE option_name = 'port'), '5432') AS port
  FROM pg_foreign_server s JOIN pg_foreign_data_wrapper w ON w.oid = s.srvfdw
  WHERE fdwname IN ('postgres_fdw', 'dblink_fdw') ORDER BY 2 LIMIT 100) f

-- @section subscriptions
-- The enabled subscriptions of this server to other servers.
SELECT jsonb_build_object('enabled', count(*)) FROM pg_subscription WHERE subenabled

-- @section upgrade superuser thorough
-- What initdb needs for a major upgrade, and what outside the databases can prevent one.
SELECT jsonb_build_object(
  'install_user', pg_get_userbyid(10),
  'template', (SELECT jsonb_build_object(
      'encoding', pg_encoding_to_char(encoding), 'collate', datcollate, 'ctype', datctype, 'provider', newer -> 'datlocprovider',
      'locale', coalesce(newer ->> 'datlocale', newer ->> 'daticulocale'), 'icu_rules', newer ->> 'daticurules')
    FROM pg_database d, to_jsonb(d) newer WHERE datname = 'template0'),
  'templates', (SELECT coalesce(jsonb_agg(datname), '[]') FROM pg_database
                WHERE datistemplate AND datallowconn AND datname <> 'template0' AND datconnlimit <> -2),
  'objects', (SELECT coalesce(jsonb_agg(o), '[]') FROM (
    SELECT kind, count(*) AS count, (array_agg(name ORDER BY name))[1:100] AS names FROM (
      SELECT CASE WHEN datname = 'template0' THEN 'open_template' ELSE 'closed_database' END, datname::text
      FROM pg_database WHERE datallowconn = (datname = 'template0') AND datconnlimit <> -2
      UNION SELECT 'invalid_database', datname FROM pg_database WHERE datconnlimit = -2
      UNION SELECT 'mule_encoding', datname FROM pg_database WHERE pg_encoding_to_char(encoding) = 'MULE_INTERNAL'
      UNION SELECT 'line_break', name
      FROM (SELECT datname FROM pg_database UNION SELECT rolname FROM pg_roles UNION SELECT spcname FROM pg_tablespace) n (name)
      WHERE name ~ E'[\n\r]'
      UNION SELECT 'inner_tablespace', spcname FROM pg_tablespace
      WHERE position(current_setting('data_directory') || '/' IN pg_tablespace_location(oid)) = 1
      UNION SELECT 'setting', split_part(pair, '=', 1) FROM pg_db_role_setting, unnest(setconfig) pair
      UNION SELECT 'subscription', subname FROM pg_subscription) found (kind, name)
    GROUP BY 1) o))

-- @section upgrade_objects databases thorough
-- The objects of a database that a later major version can refuse, by kind. The kind `read` shows that the database was read.
WITH RECURSIVE containers (id, content) AS (
  SELECT oid, CASE typtype WHEN 'd' THEN typbasetype ELSE typelem END FROM pg_type WHERE typtype IN ('b', 'd')
  UNION ALL SELECT rngtypid, rngsubtype FROM pg_range
  UNION ALL SELECT reltype, atttypid FROM pg_class c JOIN pg_attribute ON attrelid = c.oid
  WHERE c.oid >= 16384 AND attnum > 0 AND NOT attisdropped),
types (kind, id) AS (
  SELECT CASE WHEN typtype = 'c' THEN 'composite' WHEN typname ~ '^reg' THEN 'reg' WHEN typname = 'aclitem' THEN 'aclitem'
              ELSE 'old_type' END, oid
  FROM pg_type WHERE (oid < 16384 OR typnamespace = to_regnamespace('information_schema'))
    AND (typtype = 'c' OR typname ~ '^(reg(collation|config|dictionary|namespace|oper|operator|proc|procedure)|aclitem|abstime|reltime|tinterval|sql_identifier)$')
  UNION SELECT kind, c.id FROM types JOIN containers c ON content = types.id),
polymorphic AS (
  SELECT oid FROM pg_proc WHERE oid < 16384 AND proname ~ '^(array_(append|prepend|cat|remove|replace|position|positions)|width_bucket)$'),
found (kind, name) AS (
  SELECT 'read', ''
  UNION SELECT kind, c.oid::regclass || '.' || quote_ident(attname)
  FROM types JOIN pg_attribute ON atttypid = id JOIN pg_class c ON c.oid = attrelid
  WHERE relkind IN ('r', 'm', 'i') AND relpersistence <> 't' AND attnum > 0 AND NOT attisdropped
    AND relnamespace::regnamespace::text NOT IN ('pg_catalog', 'information_schema')
  UNION SELECT 'with_oids', oid::regclass::text FROM pg_class c
  WHERE CASE WHEN current_setting('server_version_num')::int < 120000 THEN to_jsonb(c) ->> 'relhasoids' = 'true' END AND oid >= 16384
  UNION SELECT 'postfix', oid::regoperator::text FROM pg_operator WHERE oprright = 0 AND oid >= 16384
  UNION SELECT 'conversion', conname FROM pg_conversion WHERE oid >= 16384
  UNION SELECT 'polymorphic', aggfnoid::regprocedure::text FROM pg_aggregate, polymorphic p
  WHERE aggfnoid::oid >= 16384 AND p.oid IN (aggtransfn, aggfinalfn) AND aggtranstype IN ('anyarray'::regtype, 'anyelement'::regtype)
  UNION SELECT 'polymorphic', o.oid::regoperator::text FROM pg_operator o JOIN polymorphic p ON p.oid = oprcode
  WHERE o.oid >= 16384 AND oprleft IN ('anyarray'::regtype, 'anyelement'::regtype)
  UNION SELECT 'nullable_child', inhrelid::regclass || '.' || quote_ident(child.attname)
  FROM pg_inherits JOIN pg_attribute parent ON parent.attrelid = inhparent
    JOIN pg_attribute child ON child.attrelid = inhrelid AND child.attname = parent.attname
  WHERE parent.attnum > 0 AND parent.attnotnull AND NOT child.attnotnull
  UNION SELECT 'gist_inet', indexrelid::regclass::text FROM pg_index JOIN pg_opclass o ON o.oid = ANY (indclass)
  WHERE opcname IN ('gist_inet_ops', 'gist_cidr_ops') AND opcdefault
  UNION SELECT 'copying_table', srrelid::regclass::text FROM pg_subscription_rel WHERE srsubstate NOT IN ('i', 'r')
  UNION SELECT 'privilege', p.oid::regprocedure::text
  FROM pg_proc p LEFT JOIN pg_init_privs i ON objoid = p.oid AND classoid = 'pg_proc'::regclass
  WHERE p.oid < 16384 AND proacl IS DISTINCT FROM initprivs AND proname IN ('pg_start_backup', 'pg_stop_backup')
  UNION SELECT 'library', probin FROM pg_proc WHERE prolang = 13 AND oid >= 16384 AND probin IS NOT NULL
  UNION SELECT 'setting', split_part(pair, '=', 1) FROM pg_proc, unnest(proconfig) pair)
SELECT jsonb_agg(o) FROM (
  SELECT current_database() AS database, kind, count(*) AS count,
    (array_agg(name ORDER BY name))[1:CASE WHEN kind IN ('library', 'setting') THEN 100 ELSE 3 END] AS names
  FROM found GROUP BY 2) o

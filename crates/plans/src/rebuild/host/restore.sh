# shellcheck shell=sh disable=SC2154
# The steps of a restore. $copy is the restored data directory: a new one if $beside is set, and else the member's own.

check_backup() {
    enter_work
    [ ! -e old-data-moved ] && [ ! -e overwritten ] || exit 0
    forget_copy
    save_parameters_of "$conf"
    if [ -n "$pgbackrest" ]; then
        $pgbackrest ${repository:+--repo="$repository"} info --set="$backup" >backup.txt
        grep -F " backup: $backup" backup.txt || fail "$(cat backup.txt)" "pgBackRest does not show the backup $backup here."
        sed -n 's/^ *.* (\([0-9]*\)) => \(.*\)$/\1 \2/p' backup.txt >tablespaces
    fi
    list_directories
    if [ -n "$beside" ]; then
        each_directory make_place
        [ "$(each_directory spare_on_volume | sort -uk1,1 | awk '{ all += $2 } END { printf "%.0f", all }')" -ge "$bytes" ] ||
            give_up "The copy needs $((bytes >> 20)) MiB, and the volumes of this member have less to spare."
    else
        save_roles
        save_settings
        take_over_settings
    fi
}

archive_wal() {
    if [ -n "$serves" ]; then
        # Recovery finds a time only at a later commit. That commit must not wait for a standby.
        PGOPTIONS='-c synchronous_commit=local' "$bin/psql" -XAtqw -d postgres -c 'SELECT txid_current()' >/dev/null
        $pgbackrest check
    else
        find "$data/pg_wal/archive_status" -name '*.ready' -printf '%f\n' | sort | while read -r file; do
            $pgbackrest archive-push "$data/pg_wal/${file%.ready}" </dev/null
        done
    fi
}

restore_backup() {
    enter_work
    [ -z "$beside" ] || [ ! -e old-data-moved ] || fail 'The copy is in place already. Go on with a later step, or roll back.'
    rm -f promoted
    trap end_job EXIT
    stop_server "$bin" "$copy" immediate
    # pgBackRest takes the file that a crash has left for a running server.
    rm -f "$copy/postmaster.pid"
    if [ -n "$beside" ]; then each_directory make_place; else touch overwritten; fi
    # No option in pgBackRest's configuration may send a file to another place, or leave a database out.
    set -- --pg1-path="$copy" --tablespace-map-all="$data.$name/unlisted" --no-link-all --reset-db-include --reset-db-exclude
    each_directory print_mapping >mappings
    while read -r mapping; do set -- "$@" "$mapping"; done <mappings
    grep -q '^--link-map' mappings || set -- "$@" --reset-link-map
    grep -q '^--tablespace-map' mappings || set -- "$@" --reset-tablespace-map
    [ -z "$(ls -A "$copy" 2>/dev/null)" ] || set -- "$@" --delta
    [ -z "$accepts_damage" ] || export PGBACKREST_CHECKSUM_PAGE_ERROR=n
    isolate_pgbackrest
    # shellcheck disable=SC2086
    guarded need_room $pgbackrest ${repository:+--repo="$repository"} restore --set="$backup" --type=none "$@"
}

replay() {
    enter_work
    stop_server "$bin" "$copy" fast
    if ! grep -qs '^# Written by patrolint' "$copy/postgresql.conf"; then
        [ -e own-parameters.conf ] || save_parameters_of "$copy"
        mkdir -p from-backup
        find "$copy/" -maxdepth 1 \( -name postgresql.conf -o -name postgresql.auto.conf \) -exec mv -t from-backup {} +
        each_directory link_wal
        request_recovery
    fi
    need_unpromoted
    replay_to_target
    echo "The last commit in the restored data is of $(ask 'SELECT pg_last_xact_replay_timestamp()' | grep . || echo 'the backup')."
    ask "SELECT format('WARNING: The subscription %I would miss the changes that it has received since then.', subname) FROM pg_subscription"
}

check_cutover() {
    enter_work
    [ -e "$copy/PG_VERSION" ] || fail "The copy in $copy is gone. Make it again with --from 1."
    [ ! -e "$data.$name/unlisted" ] || fail "The backup has a tablespace that pgbackrest info does not list, so its path is not known."
    need_unpromoted
    is_running "$bin" "$copy" || replay_to_target
    drop_dead_links
    list_directories
    each_directory need_swappable
    save_roles
}

check_aside() {
    enter_work
    [ ! -e old-data-moved ] || exit 0
    list_directories
    each_directory need_outer_holder
    each_directory need_renamable
    each_directory remove_empty_holder
}

promote() {
    enter_work
    if [ ! -e promoted ]; then
        # With these files, PostgreSQL takes no timeline that this member knows, even if the archive lacks it.
        [ -z "$beside" ] || find "$data/pg_wal/" -maxdepth 1 -name '*.history' -exec cp -ut "$copy/pg_wal/" {} +
        if is_recovering; then end_recovery; fi
        is_running "$bin" "$copy" || "$bin/pg_ctl" -sD "$copy" -l recovery.log -t 3600 start
        # Patroni has to log in with today's passwords.
        [ ! -s roles.sql ] || ask "SET default_transaction_read_only = off" -f roles.sql
        "$bin/pg_ctl" -sD "$copy" -t 3600 stop
        touch promoted
    fi
    rm -f roles.sql
    [ -n "$beside" ] || use_own_settings
}

swap_data() {
    enter_work
    [ -e promoted ]
    [ -e settings ] || save_settings
    move_old_data
    each_directory move_in
    each_directory link_original
    each_directory delete_copy
    use_own_settings
}

check_timeline() {
    enter_work
    number=$(LC_ALL=C "$bin/pg_controldata" "$data" | sed -n "s/^Latest checkpoint's TimeLineID: *//p")
    code=0
    $pgbackrest --no-archive-async archive-get "$(printf %08X "$number").history" "$work/taken.history" || code=$?
    [ "$code" -ne 0 ] || fail "The former leader has begun timeline $number too. Roll back, and plan again."
    [ "$code" -eq 1 ]
}

set_aside() {
    enter_work
    list_directories
    each_directory need_outer_holder
    move_old_data
    each_directory print_old_data
}

revert_restore() {
    enter_work
    # Patroni writes postmaster.opts again when it starts the server. Clients may have written since then.
    if [ -e ready ] && [ -n "$(find "$data/postmaster.opts" -newer ready 2>/dev/null)" ]; then
        fail 'The restored data have been in use, so they are not given up.'
    fi
    stop_server "$bin" "$data" fast
    if [ -n "$beside$keeps_own_data" ]; then
        rm -f ready
        move_old_data_back
    else
        lock
    fi
}

discard() {
    enter_work
    forget_copy
}

forget_copy() {
    [ -z "$beside" ] || stop_server "$bin" "$copy" immediate
    each_directory delete_copy
    # The list is the only record of old data that are still set aside.
    [ -e old-data-moved ] || rm -f directories
    rm -rf roles.sql settings from-backup promoted
}

make_place() {
    [ "$kind" != data ] || need_outer_holder
    [ -d "$holder" ] || install -d -m 700 "$holder"
    [ ! -d "$restored/pg_tblspc" ] || chmod u+w "$restored/pg_tblspc"
}

spare_on_volume() {
    echo "$(stat -c %d "$holder") $(spare_bytes "$holder")"
}

print_mapping() {
    if [ "$kind" = wal ]; then
        printf '%s\n' "--link-map=pg_wal=$restored"
    elif grep -q "^$kind " "$work/tablespaces"; then
        printf '%s\n' "--tablespace-map=$kind=$restored"
    fi
}

print_old_data() {
    printf '%s\n' "The old contents of $original are in $holder/old."
}

# need_swappable: a tablespace that was dropped before the target needs no directory.
need_swappable() {
    if [ -e "$original" ] || [ -L "$copy/pg_tblspc/$kind" ]; then need_renamable; fi
}

# link_wal: only pgBackRest makes this link itself.
link_wal() {
    if [ "$kind" = wal ] && [ ! -L "$copy/pg_wal" ]; then
        install -d -m 700 "$restored"
        rm -rf "${copy:?}/pg_wal"
        ln -s "$restored" "$copy/pg_wal"
    fi
}

# isolate_pgbackrest: a restore empties the spool, which the member needs. Unlike options, these variables are always valid.
isolate_pgbackrest() {
    [ -z "$beside" ] || export PGBACKREST_SPOOL_PATH="$data.$name/spool" PGBACKREST_LOCK_PATH="$work/locks"
}

need_room() {
    [ -z "$beside" ] || each_directory need_room_here
}

need_room_here() {
    [ "$(spare_bytes "$holder")" -gt 0 ] || give_up "The volume of $original was about to fill up."
}

# give_up REASON: gives the member its space back.
give_up() {
    end_job
    stop_server "$bin" "$copy" immediate
    each_directory delete_copy
    fail "$1" 'The copy was deleted. Make room and add --from 1, or make a new plan.'
}

# save_parameters_of CONF: the copy takes only these from that configuration, so it has none of its connections, slots or commands.
save_parameters_of() {
    parameter_in "$1" port >/dev/null || return 0
    for parameter in shared_preload_libraries dynamic_library_path wal_level wal_log_hints track_commit_timestamp; do
        printf "%s = '%s'\n" "$parameter" "$(parameter_in "$1" "$parameter" | sed "s/'/''/g")"
    done >"$work/own-parameters.conf"
}

save_settings() {
    rm -rf "$work/settings.part" "$work/settings"
    mkdir "$work/settings.part"
    [ ! -d "$data" ] || copy_own_files "$work/settings.part"
    mv "$work/settings.part" "$work/settings"
}

# take_over_settings: if an earlier plan has left a backup in the data directory, only that plan has the member's own files.
take_over_settings() {
    grep -qs '^# Written by patrolint' "$data/postgresql.conf" || [ -e "$data/backup_label" ] || [ -e "$data/backup.manifest" ] || return 0
    for marker in "${work%/*/*}"/restore-*/"${work##*/}"/overwritten; do
        [ -d "${marker%/*}/settings" ] || continue
        rm -rf "$work/settings" "$work/own-parameters.conf"
        find "${marker%/*}" -maxdepth 1 \( -name settings -o -name own-parameters.conf \) -exec cp -at "$work" {} +
    done
}

# save_roles: writes the statements that give Patroni's roles the logins that they have now.
save_roles() {
    [ -n "$serves" ] || return 0
    create="format('SELECT %L WHERE to_regrole(%L) IS NULL \\gexec', format('CREATE ROLE %I', rolname), quote_ident(rolname))"
    rights="concat(CASE WHEN rolsuper THEN ' SUPERUSER' END, CASE WHEN rolreplication THEN ' REPLICATION' END)"
    alter="format('ALTER ROLE %I LOGIN%s PASSWORD %L VALID UNTIL %L;', rolname, $rights, rolpassword, coalesce(rolvaliduntil, 'infinity'))"
    printf '%s\n' "SELECT unnest(ARRAY[$create, $alter]) FROM pg_authid WHERE rolname = ANY (string_to_array(:'roles', ',') || user::text)" |
        "$bin/psql" -XAtqw -d postgres -v ON_ERROR_STOP=1 -v roles="$roles" -o "$work/roles.sql"
}

# ask SQL [OPTION...]: runs it on the restored server.
ask() {
    PGOPTIONS='-c statement_timeout=0' "$bin/psql" -XAtqw -h "$work" -p 5432 -d postgres -v ON_ERROR_STOP=1 -c "$@"
}

is_recovering() {
    [ -e "$copy/recovery.signal" ] || [ -e "$copy/standby.signal" ] || [ -e "$copy/recovery.conf" ]
}

need_unpromoted() {
    is_recovering || fail "The server in $copy has left recovery, so it may have been changed. Restore it again with --from 1."
}

# request_recovery: without a target, only a standby stays in recovery at the end of the archive.
request_recovery() {
    rm -f "$copy/recovery.signal" "$copy/standby.signal" "$copy/recovery.conf"
    {
        # shellcheck disable=SC2016
        echo 'restore_command = '\''$PLAN_FETCH %f "%p" || { code=$?; echo %f >>"$PLAN_MISSES"; exit $code; }'\'
        [ -z "$timeline" ] || echo "recovery_target_timeline = '$timeline'"
        [ -z "$target" ] || printf '%s\n' "$target" 'recovery_target_action = pause'
    } >"$work/recovery-settings.conf"
    if [ "$major" -lt 12 ]; then
        mv "$work/recovery-settings.conf" "$copy/recovery.conf"
        [ -n "$target" ] || echo 'standby_mode = on' >>"$copy/recovery.conf"
    elif [ -n "$target" ]; then
        touch "$copy/recovery.signal"
    else
        touch "$copy/standby.signal"
    fi
}

# needed_limits: a server that answers in recovery needs the highest limits that the primary had on the way.
needed_limits() {
    LC_ALL=C "$bin/pg_controldata" "$copy" | sed -n 's/xacts /transactions /; s/xact /transaction /; s/^\(max_[a-z_]*\) setting: */\1 = /p' |
        cat - "$work/limits.conf" | sort -k1,1 -k3,3nr | sort -suk1,1
}

# start_copy: archive_mode is on without a command, so the WAL of a promotion waits for Patroni, and a rollback leaves no timeline.
start_copy() {
    touch "$work/limits.conf" "$work/own-parameters.conf"
    limits=$(needed_limits)
    echo "$limits" >"$work/limits.conf"
    {
        echo '# Written by patrolint for a server that is isolated from the cluster.'
        printf '%s\n' "listen_addresses = ''" "port = 5432" "unix_socket_directories = '$work'" "hba_file = '$work/pg_hba.conf'"
        printf '%s\n' "ident_file = '/dev/null'" 'hot_standby = on' 'archive_mode = on' 'max_logical_replication_workers = 0'
        printf '%s\n' 'shared_buffers = 128MB' 'huge_pages = off' 'autovacuum = off' 'default_transaction_read_only = on'
        printf '%s\n' 'wal_retrieve_retry_interval = 1s' 'temp_file_limit = 256MB' 'max_replication_slots = 1000' "$limits"
        cat "$work/own-parameters.conf"
        [ "$major" -lt 18 ] || echo 'max_active_replication_origins = 1000'
        [ "$major" -lt 12 ] || cat "$work/recovery-settings.conf"
    } >"$copy/postgresql.conf"
    isolate_pgbackrest
    fetch="sh $work/fetch"
    [ -z "$pgbackrest" ] || fetch="$pgbackrest archive-get"
    # The replay of CREATE TABLESPACE would link the member's own directory. This makes it fail instead.
    [ -z "$beside" ] || chmod a-w "$copy/pg_tblspc"
    PGBACKREST_PG1_PATH=$copy PLAN_FETCH=$fetch PLAN_MISSES=$work/misses setsid "$bin/postgres" -D "$copy" >>"$work/recovery.log" 2>&1 &
    server=$!
}

# replay_to_target: starts the server unless it runs, and leaves it paused.
replay_to_target() {
    trap 'stop_server "$bin" "$copy" immediate' EXIT
    newest=''
    if [ -z "$target" ] && [ -n "$pgbackrest" ]; then
        newest=$($pgbackrest info | sed -n "s|.*wal archive min/max.*/\(${timeline_prefix}[0-9A-F]*\)\$|\1|p" | tail -n 1)
    fi
    : >"$work/misses"
    if is_running "$bin" "$copy"; then server=$(head -n 1 "$copy/postmaster.pid"); else start_copy; fi
    while :; do
        need_room
        # A limit that is too low also pauses the replay, so the limits are read afterwards.
        state=$(replay_state)
        if [ "$(needed_limits)" != "$(cat "$work/limits.conf")" ]; then
            stop_server "$bin" "$copy" immediate || true
            wait "$server" || true
            start_copy
        elif [ "$state" = promoted ] || ! kill -0 "$server" 2>/dev/null; then
            fail_replay
        elif [ "$state" = paused ]; then
            break
        fi
        sleep 0.2
    done
    trap - EXIT
}

# replay_state: prints paused, promoted or nothing. Without a target, it pauses a server that waits for the next segment.
replay_state() {
    if [ -z "$target" ]; then
        grep -v history "$work/misses" | sort | uniq -d | grep -q . || return 0
        reached=$(find "$copy/pg_wal/archive_status" -name '????????????????????????.done' -printf '%f\n' | sort | tail -n 1)
        if ! { printf '%s\n' "$newest" "$reached" | LC_ALL=C sort -C && ask 'SELECT pg_wal_replay_pause()' >/dev/null; }; then
            fail "$(tail -n 15 "$work/recovery.log")" "The replay cannot get past $(tail -n 1 "$work/misses"), before the end of the archive."
        fi
    fi
    ask "SELECT CASE WHEN NOT pg_is_in_recovery() THEN 'promoted' WHEN pg_is_wal_replay_paused() THEN 'paused' END" 2>/dev/null || true
}

fail_replay() {
    tail -n 15 "$work/recovery.log" >&2
    if tail -n 15 "$work/recovery.log" | grep -q 'Tablespace/CREATE'; then
        fail "A tablespace was created between the backup and the target, and the copy would have written to the member's directory." \
            'Use a later backup. Without one, stop the cluster with patrolint plan stop, and plan the restore again.'
    fi
    fail "The replay has not reached the target. The log is $work/recovery.log."
}

# drop_dead_links: the replay of DROP TABLESPACE could not remove them.
drop_dead_links() {
    chmod u+w "$copy/pg_tblspc"
    for link in "$copy"/pg_tblspc/*; do
        if [ -L "$link" ] && [ -z "$(ls -A "$link/")" ]; then rm "$link"; fi
    done
    [ -z "$beside" ] || chmod a-w "$copy/pg_tblspc"
}

# end_recovery: without a target, the server first replays what the leader has archived since the pause.
end_recovery() {
    if [ -z "$target" ] && is_running "$bin" "$copy"; then ask 'SELECT pg_wal_replay_resume()' >/dev/null; fi
    replay_to_target
    drop_dead_links
    chmod u+w "$copy/pg_tblspc"
    ask 'SELECT pg_wal_replay_resume()' >/dev/null
    [ -n "$target" ] || "$bin/pg_ctl" -sD "$copy" -W promote
    until [ "$(ask 'SELECT pg_is_in_recovery()' 2>/dev/null)" = f ]; do
        is_running "$bin" "$copy" || fail_replay
        sleep 0.1
    done
}

# use_own_settings: gives the restored data the member's configuration, and shows that they start with it.
# That start also takes the limits of the replay out of pg_control, where Patroni would find them.
use_own_settings() {
    stop_server "$bin" "$data" fast
    rm -f "$data/postgresql.conf"
    find "$work/from-backup" -mindepth 1 -exec cp -at "$data/" {} +
    for path in "$work"/settings/* "$work"/settings/.[!.]*; do
        [ -e "$path" ] || [ -L "$path" ] || continue
        rm -rf "${data:?}/${path##*/}"
        cp -a "$path" "$data/"
    done
    # The copy of a cluster that is down can say that it is paused, and a paused Patroni starts no server.
    [ ! -e "$data/patroni.dynamic.json" ] || sed -i 's/"pause": true/"pause": false/' "$data/patroni.dynamic.json"
    options="--config-file='$conf/postgresql.conf' -h '' -k '$work' -p 5432 --archive_command= --logging_collector=off"
    options="$options --max_worker_processes=0 --max_logical_replication_workers=0 --autovacuum=off --log_destination=stderr"
    [ "$major" -lt 15 ] || options="$options --archive_library="
    "$bin/pg_ctl" -sD "$data" -l "$work/start.log" -o "$options" -t 3600 start ||
        fail "$(tail -n 15 "$work/start.log")" "The restored data do not start with the member's configuration."
    "$bin/pg_ctl" -sD "$data" -t 3600 stop
    touch "$work/ready"
}

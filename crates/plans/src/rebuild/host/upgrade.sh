# shellcheck shell=sh disable=SC2119,SC2120,SC2154
# The steps of a major upgrade. pg_upgrade fills $new.new, which becomes $new. $trial and $trial.old are the scratch servers.

check_upgrade() {
    enter_work
    [ "$new" = "$data" ] || [ ! -e "$new" ] || rmdir "$new"
    mkdir -p "${new%/*}"
    need_movable_data
    create_new_cluster
    touch checked
    run_pg_upgrade "$data" "$new.new" '' --check
}

rehearse_upgrade() {
    begin_trial
    eval "set -- $old_initdb_options"
    "$bin/initdb" -N -D "$trial.old" -U "$install_user" "$@" >trial.log 2>&1 || fail "$(cat trial.log)"
    copy_own_files "$trial.old"
    old_isolation=$(isolation "$trial.old")
    [ "$major" -ge 15 ] || old_isolation="$old_isolation --stats_temp_directory=pg_stat_tmp"
    start_trial "$bin" "$trial.old" "$conf" "$old_isolation --hba_file='$work/pg_hba.conf' --fsync=off"
    guarded need_room "$bin/pg_dumpall" -w --schema-only --no-tablespaces --no-role-passwords -f "$trial.old/dump.sql"
    # initdb has created that role already.
    grep -avxF -e "CREATE ROLE $install_user;" -e "CREATE ROLE \"$install_user\";" "$trial.old/dump.sql" >"$trial.old/schema.sql"
    guarded need_room "$bin/psql" -Xqw -h "$work" -p 50433 -U "$install_user" -d postgres -v ON_ERROR_STOP=1 -o /dev/null -f "$trial.old/schema.sql"
    stop_server "$bin" "$trial.old" fast
    create_trial_cluster
    guarded need_room run_pg_upgrade "$trial.old" "$trial" "$old_isolation" --jobs 4 >trial.out || fail_with_logs_of "$trial" trial.out
    echo 'pg_upgrade has upgraded the copy of the schema.'
    start_with_own_settings
    rm -f delete_old_cluster.sh update_extensions.sql
}

try_configuration() {
    begin_trial
    [ "$new" = "$data" ] || need_movable_data
    create_trial_cluster
    start_with_own_settings
    "$newbin/pg_basebackup" --version
}

check_again() {
    enter_work
    run_pg_upgrade "$data" "$new.new" '' --check
}

lock_data() {
    enter_work
    need_stopped
    lock
    # Patroni's reinit also removes the old WAL directory and tablespaces, so the data move to the path that it will use.
    if [ "$new" != "$data" ] && [ -d "$data" ]; then
        copy_config_dir "$new" "$newconf"
        mkdir -p "${new%/*}"
        mv -T "$data" "$new"
    fi
}

unlock_data() {
    [ -d "$data" ] || mv -T "$new" "$data"
    unlock "$data"
}

upgrade_data() {
    enter_work
    [ ! -e upgraded ] || exit 0
    # pg_upgrade cannot go on where it was interrupted. Until it has ended, no server has changed a linked file.
    if [ -e attempted ]; then
        stop_server "$newbin" "$new.new" immediate
        stop_server "$bin" "$data" fast
        unlock "$data"
        delete_new_cluster
    fi
    touch attempted
    create_new_cluster
    (run_pg_upgrade "$data" "$new.new" '' --jobs 4) || fail_with_logs_of "$new.new"
    # That script would delete the path of the old data, where the new ones may be by then.
    rm -f delete_old_cluster.sh
    echo 'The script delete_old_cluster.sh was removed. The last step says what to delete.'
    cp "$new.new/global/pg_control" upgraded
}

swap_data() {
    enter_work
    [ -e upgraded ]
    [ -d "$new.new" ] || exit 0
    if [ -d "$data" ]; then
        give_own_settings "$new.new" "$new" "$newconf"
        lock
        [ "$new" != "$data" ] || mv -T "$data" "$data.$major"
    fi
    mv -T "$new.new" "$new"
}

edit_paths() {
    enter_work
    eval "set -- $patroni_files $pgbackrest_files"
    for file; do
        [ -e "original$file" ] || { mkdir -p "original${file%/*}" && cat "$file" >original.part && mv original.part "original$file"; }
        sed -E "$(substitutions "$new" "$newconf"; bin_substitution)" "original$file" >edited
        # The file keeps its owner, its mode and any link to it.
        cmp -s edited "$file" || { cat edited >"$file" && printf '%s\n' "Changed the paths in $file."; }
    done
    rm -f edited
}

check_paths() {
    eval "set -- $patroni_files"
    need_setting bin_dir "$newbin" "$@"
    [ "$new" = "$data" ] || need_setting data_dir "$new" "$@"
    [ "$newconf" = "$conf" ] || [ "$conf" = "$data" ] || need_setting config_dir "$newconf" "$@"
    eval "set -- $patroni_files $pgbackrest_files"
    for file; do
        if [ "$new" != "$data" ] && grep -v '^[[:space:]]*#' "$file" | grep -qE "$(pattern_of "$data")"; then
            fail "$file still names $data. Replace it with $new."
        fi
    done
}

revert_paths() {
    enter_work
    eval "set -- $patroni_files $pgbackrest_files"
    for file; do
        [ ! -e "original$file" ] || cat "original$file" >"$file"
    done
}

analyze() {
    if [ "$new_major" -lt 18 ]; then set --; else set -- --missing-stats-only; fi
    # A commit must not wait for a standby that is not there yet.
    PGOPTIONS='-c synchronous_commit=local' "$newbin/vacuumdb" -w --all --analyze-in-stages --jobs 4 "$@"
}

revert_upgrade() {
    enter_work
    if [ -d "$new.new" ]; then upgraded=$new.new; else upgraded=$new; fi
    # With links, any start changes the old data. With a copy, only Patroni's start counts, which promotes the server.
    if [ -e upgraded ]; then
        if [ "$mode" = --link ]; then cmp -s upgraded "$upgraded/global/pg_control"; else [ ! -e "$upgraded/pg_wal/00000002.history" ]; fi ||
            fail 'The new version has run. The replicas still have the old data.'
    fi
    stop_server "$newbin" "$upgraded" fast
    stop_server "$bin" "$data" fast
    if [ -e upgraded ]; then
        [ -d "$new.new" ] || mv -T "$new" "$new.new"
        [ -d "$data" ] || mv -T "$data.$major" "$data"
        rm upgraded
    fi
    unlock "$data"
    [ -e "$data/global/pg_control" ]
}

discard() {
    enter_work
    [ ! -e upgraded ] || fail "The data in $new.new are upgraded, so they are not deleted."
    end_trial
    [ ! -e checked ] || delete_new_cluster
    rm -f checked attempted
}

need_movable_data() {
    if [ ! -w "${data%/*}/" ] || ! can_rename "$data" "${new%/*}"; then
        fail "$data is a mount point, or postgres cannot rename it into ${new%/*}/."
    fi
}

# create_new_cluster: a WAL directory of its own gets a sibling.
create_new_cluster() {
    [ ! -d "$new.new" ] || return 0
    eval "set -- $initdb_options"
    if [ -L "$data/pg_wal" ]; then
        wal=$(realpath "$data/pg_wal")
        can_rename "$wal" "${wal%/*}" || fail "The new WAL directory belongs beside $wal, but postgres cannot create it on that volume."
        set -- "$@" --waldir="${wal}_$new_major"
    fi
    "$newbin/initdb" -D "$new.new" -U "$install_user" "$@" >"$work/initdb.log" 2>&1 || fail "$(cat "$work/initdb.log")"
}

delete_new_cluster() {
    rm -rf "$new.new"/pg_tblspc/*/PG_"$new_major"_* "$new.new"/pg_wal/* "$new.new"
}

# run_pg_upgrade OLD_DATA NEW_DATA OLD_OPTIONS OPTION...: replaces the shell. A server that it starts needs no password.
run_pg_upgrade() {
    from=$1 to=$2 old_options="--config-file='$conf/postgresql.conf' --hba_file='$work/pg_hba.conf' $3"
    shift 3
    # pg_upgrade puts the options into double quotes for another shell.
    new_options=$(printf %s "$parameters" | sed 's/["$`\\]/\\&/g')
    exec "$newbin/pg_upgrade" "$@" ${mode:+"$mode"} -b "$bin" -B "$newbin" -d "$from" -D "$to" -U "$install_user" -o "$old_options" -O "$new_options"
}

# fail_with_logs_of NEW_DATA [OUTPUT]: pg_upgrade only names the files that have the reason.
fail_with_logs_of() {
    [ ! -d "$1/pg_upgrade_output.d" ] || cp -aT "$1/pg_upgrade_output.d" "$work/pg_upgrade_output.d"
    [ -z "${2:-}" ] || grep -v -e ' ok$' -e "$1" "$2" | tail -n 12 >&2
    find "$work" -newer "$work/pg_hba.conf" \( -name 'pg_upgrade*.log' -exec grep -ahE 'ERROR:|FATAL:|^Command was' {} + -o -name '*.txt' -exec head {} + \) |
        grep -v 'terminating connection' | head -n 20 >&2
    fail "pg_upgrade has failed. Its logs are in $work."
}

begin_trial() {
    enter_work
    end_trial
    trap end_trial EXIT
    mkdir -p "${trial%/*}"
    need_room
    eval "set -- $patroni_files"
    [ -z "$edits_paths" ] || need_setting bin_dir "$configured_bin" "$@"
}

end_trial() {
    end_job
    case $trial in /*) ;; *) trial=$work/$trial trialconf=$work/$trialconf ;; esac
    stop_server "$bin" "$trial.old" immediate
    stop_server "$newbin" "$trial" immediate
    rm -rf "$trial" "$trial.old" "$trialconf"
}

need_room() {
    [ "$(spare_bytes "${trial%/*}")" -gt 0 ] || fail "The volume of ${trial%/*}/ has too little room for the scratch servers."
}

create_trial_cluster() {
    eval "set -- $initdb_options"
    "$newbin/initdb" -N -D "$trial" -U "$install_user" "$@" >trial.log 2>&1 || fail "$(cat trial.log)"
}

# isolation DATA: the options with which a server of the member's configuration neither disturbs it nor runs a job.
isolation() {
    echo "--data_directory='$1' --external_pid_file='$work/trial.pid' --archive_mode=off --synchronous_standby_names=" \
        '--shared_buffers=128MB --huge_pages=off --max_worker_processes=0 --max_logical_replication_workers=0 --autovacuum=off' \
        '--logging_collector=off --log_destination=stderr'
}

# start_trial BIN DATA CONF OPTIONS
start_trial() {
    rm -f trial.log
    "$1/pg_ctl" -sD "$2" -l trial.log -o "--config-file='$3/postgresql.conf' -h '' -k '$work' -p 50433 $4" start ||
        fail "$(tail -n 15 trial.log)" "The server of $1 does not start with the configuration of this member."
}

# start_with_own_settings: starts the new scratch server with the files that the member will have.
start_with_own_settings() {
    give_own_settings "$trial" "$trial" "$trialconf"
    # Patroni leaves out what the new version lacks.
    for parameter in $dropped_parameters; do sed -i "/^$parameter *=/Id" "$trialconf/postgresql.conf"; done
    start_trial "$newbin" "$trial" "$trialconf" "$parameters $(isolation "$trial")"
    echo "PostgreSQL $new_major starts with the configuration of this member."
}

# give_own_settings DIRECTORY DATA CONF: fills a new data directory, which is going to have these paths.
give_own_settings() {
    copy_own_files "$1"
    replace_paths "$1" "$2" "$3"
    copy_config_dir "$2" "$3"
}

# copy_config_dir DATA CONF
copy_config_dir() {
    [ "$conf" != "$data" ] && [ "$conf" != "$2" ] || return 0
    mkdir -p "$2"
    cp -aT "$conf/." "$2"
    replace_paths "$2" "$1" "$2"
}

# replace_paths FOLDER DATA CONF
replace_paths() {
    find "$1/" -path "$1/base" -prune -o -xtype f \( -name '*.conf' -o -name patroni.dynamic.json \) \
        -exec sed -Ei "$(substitutions "$2" "$3"; bin_substitution)" {} +
}

# substitutions DATA CONF: the script with which sed puts these in the place of the present paths.
substitutions() {
    substitution "$data" "$1"
    [ "$conf" = "$data" ] || substitution "$conf" "$2"
}

# bin_substitution: a directory without the version, such as /usr/bin, has other programs too.
bin_substitution() {
    case $configured_bin in *"$major"*) ;; *) printf /bin_dir/ ;; esac
    substitution "$configured_bin" "$newbin"
}

substitution() {
    printf 's#%s#\\1%s\\2#g\n' "$(pattern_of "$1")" "$(printf %s "$2" | sed 's/[\\#&]/\\&/g')"
}

# pattern_of PATH: matches it as a whole path, or as the start of one.
pattern_of() {
    printf '(^|[^[:alnum:]_./-])%s([^[:alnum:]_.-]|$)' "$(printf %s "$1" | sed 's/[][\\#.*^$+?(){}|]/\\&/g')"
}

# need_setting NAME PATH FILE...: of several entries in Patroni's files, the last one counts.
need_setting() {
    setting=$1 path=$2
    shift 2
    cat "$@" | grep -v '^[[:space:]]*#' | grep -w "$setting" | tail -n 1 | grep -qE "$(pattern_of "$path")" ||
        fail "postgresql.$setting is not $path in $*."
}

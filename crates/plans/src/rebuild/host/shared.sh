# shellcheck shell=sh disable=SC2154
# The functions that a restore and a major upgrade share. They run on a member's host, under set -e.
#
# A function with the name of a verb is that step; see library.rs. commands.rs sets and describes the variables.
# Each step can be run again after an interruption. None deletes data that no other place has.

lock_data() {
    need_stopped
    lock
}

unlock_data() {
    unlock "$data"
}

upgrade_stanza() {
    $pgbackrest stanza-upgrade
    $pgbackrest check
}

back_up() {
    $pgbackrest --type=full ${standby_option:+"$standby_option"} backup
}

fail() {
    printf '%s\n' "$@" >&2
    exit 1
}

# enter_work: goes to the plan's own folder. Only its owner can reach the sockets there, so they need no password.
enter_work() {
    install -d -m 700 "${work%/*}" "$work"
    cd "$work" || exit
    echo 'local all all trust' >pg_hba.conf
    trap 'exit 1' HUP INT PIPE TERM
}

# is_running BIN DATA
is_running() {
    "$1/pg_ctl" -D "$2" status >/dev/null 2>&1
}

# stop_server BIN DATA MODE
stop_server() {
    if is_running "$1" "$2"; then "$1/pg_ctl" -sD "$2" -m "$3" -t 3600 stop; fi
}

need_stopped() {
    if is_running "$bin" "$data"; then fail "PostgreSQL still runs in $data."; fi
}

# lock: without pg_control, Patroni neither starts nor rewinds the data, and takes no leader key. pg_upgrade uses the same name.
lock() {
    [ ! -e "$data/global/pg_control" ] || mv "$data/global/pg_control" "$data/global/pg_control.old"
}

# unlock DATA
unlock() {
    [ -e "$1/global/pg_control" ] || [ ! -e "$1/global/pg_control.old" ] || mv "$1/global/pg_control.old" "$1/global/pg_control"
}

# parameter_in CONF NAME: its value in that configuration.
parameter_in() {
    "$bin/postgres" -D "$1" -C "$2" 2>/dev/null
}

# can_rename PATH FOLDER: whether a rename can move what is in this path into that folder.
can_rename() {
    [ -w "$2/" ] && [ "$(findmnt -nfo TARGET -T "$1/")" = "$(findmnt -nfo TARGET -T "$2/")" ]
}

# spare_bytes FOLDER: the free space of its volume, less what is left to the member: a tenth of it, and at most 10 GiB.
spare_bytes() {
    df -B1 --output=size,avail "$1" | awk 'END { left = $1 / 10; if (left > 10 * 2^30) left = 10 * 2^30; printf "%.0f\n", $2 - left }'
}

# guarded CHECK PROGRAM...: runs a program, and the check ten times a second. The caller's trap ends $job if the check exits.
guarded() {
    check=$1
    shift
    "$@" &
    job=$!
    while kill -0 "$job" 2>/dev/null; do
        "$check"
        sleep 0.1
    done
    set -- "$job"
    job=''
    wait "$1"
}

end_job() {
    if [ -n "${job:-}" ] && kill "$job" 2>/dev/null; then wait "$job" || true; fi
    job=''
}

# copy_own_files TARGET: copies what is the member's own in its data directory. That is each link and small file that
# PostgreSQL has not made, and each folder that the configuration names, such as one with certificates.
copy_own_files() {
    logs=$(parameter_in "$conf" log_directory) || true
    logs=${logs#"$data"/}
    find "$conf/" "$data/" \( -path "$data/base" -o -path "$data/global" \) -prune -o -name '*.conf' -exec grep -hsv '^[[:space:]]*#' {} + \
        >"$work/own.conf" || true
    for path in "$data"/* "$data"/.[!.]*; do
        case ${path##*/} in
            base | global | lost+found | pg_commit_ts | pg_dynshmem | pg_logical | pg_multixact | pg_notify | pg_replslot) continue ;;
            pg_serial | pg_snapshots | pg_stat | pg_stat_tmp | pg_subtrans | pg_tblspc | pg_twophase | pg_wal | pg_xact) continue ;;
            PG_VERSION | postmaster.* | backup_* | tablespace_map* | *.signal | recovery.* | current_logfiles | autoprewarm.*) continue ;;
        esac
        if [ -L "$path" ]; then
            cp -a --remove-destination "$path" "$1/"
        elif [ -f "$path" ]; then
            find "$path" -size -1025k -exec cp -a --remove-destination {} "$1/" \;
        elif [ "${path##*/}" = "${logs%%/*}" ]; then
            mkdir -p "$1/$logs"
        elif [ -d "$path" ] && grep -qwF -- "${path##*/}" "$work/own.conf"; then
            cp -a "$path" "$1/"
        fi
    done
    rm "$work/own.conf"
}

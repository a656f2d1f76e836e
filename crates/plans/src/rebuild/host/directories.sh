# shellcheck shell=sh disable=SC2034,SC2154
# The directories of a member in a restore: the data, the WAL if it is a link, and each tablespace.
#
# Each has a holder on its own file system. The restored copy is in HOLDER/new, and the present data go to HOLDER/old.
# The contents are renamed, and not the directory itself, because that can be a mount point.

# each_directory FUNCTION: calls it with $kind (data, wal or the OID of a tablespace), $original, $holder and $restored.
each_directory() {
    [ -e "$work/directories" ] || return 0
    while read -r kind && read -r original && read -r holder; do
        restored=$holder/new
        [ -n "$beside" ] || restored=$original
        "$@" </dev/null
    done <"$work/directories"
}

# list_directories: adds those that the list of each_directory lacks. The file tablespaces has those of the backup, if there is one.
list_directories() {
    touch "$work/tablespaces" "$work/directories"
    {
        cat "$work/directories"
        directory_entry data "$data"
        [ ! -L "$data/pg_wal" ] || directory_entry wal "$(link_target "$data/pg_wal")"
        for link in "$data"/pg_tblspc/*; do
            [ ! -L "$link" ] || directory_entry "${link##*/}" "$(link_target "$link")"
        done
        while read -r oid path; do
            [ -L "$data/pg_tblspc/$oid" ] || directory_entry "$oid" "$path"
        done <"$work/tablespaces"
    } >"$work/directories.part"
    mv "$work/directories.part" "$work/directories"
}

link_target() {
    (cd "${1%/*}" && realpath -ms "$(readlink "$1")")
}

# directory_entry KIND PATH: the holder is beside the path, or else beside the data, or else in the path itself.
directory_entry() {
    if grep -qx "$1" "$work/directories"; then return 0; fi
    printf '%s\n%s\n' "$1" "$2"
    if can_rename "$2" "${2%/*}" || { [ "$1" = data ] && [ ! -e "$2" ]; }; then
        printf '%s\n' "$2.$name"
    elif [ ! -e "$2" ] || can_rename "$2" "${data%/*}"; then
        printf '%s\n' "$data.$name/$1"
    else
        printf '%s\n' "$2/$name"
    fi
}

need_renamable() {
    [ -d "$original" ] || install -d -m 700 "$original" || fail "The backup needs the directory $original. Create it for postgres on every member."
    install -d -m 700 "$holder"
    can_rename "$original" "$holder" || fail "$original and $holder are on different file systems, so no rename can swap them."
    findmnt -nlo TARGET | while read -r mount; do
        case $mount in "$(realpath "$original")"/*) fail "$mount is a mount point, so no rename can move it." ;; esac
    done
}

# need_outer_holder: Patroni and pgBackRest empty the original, so the old data cannot stay in it.
need_outer_holder() {
    [ "$holder" != "$original/$name" ] ||
        fail "$original is a mount point, or postgres cannot write to ${original%/*}/, so its contents cannot be set aside."
}

# move_contents FROM TO: another version can share the directory of a tablespace.
move_contents() {
    case $kind in data | wal) pattern='*' ;; *) pattern="PG_${major}_*" ;; esac
    [ -d "$1" ] || return 0
    [ -d "$2" ] || install -d -m 700 "$2"
    find "$1/" -mindepth 1 -maxdepth 1 -name "$pattern" ! -name "$name" ! -name lost+found -exec mv -t "$2" {} +
    sync "$1/" "$2/"
}

# point_link DATA TARGET: lets the link of this directory in that data directory lead to the target.
point_link() {
    case $kind in data) return 0 ;; wal) link=$1/pg_wal ;; *) link=$1/pg_tblspc/$kind ;; esac
    [ ! -L "$link" ] || ln -sfn "$2" "$link"
}

# move_old_data: afterwards the old data are a whole cluster whose links lead only to its own directories.
move_old_data() {
    if [ ! -e "$work/old-data-moved" ]; then
        need_stopped
        each_directory move_out
        touch "$work/old-data-moved"
        sync "$work"
    fi
    each_directory link_old_data
    unlock "$data.$name/old"
}

move_out() {
    move_contents "$original" "$holder/old"
}

link_old_data() {
    point_link "$data.$name/old" "$holder/old"
}

move_in() {
    move_contents "$holder/new" "$original"
}

link_original() {
    point_link "$data" "$original"
}

# move_old_data_back: undoes move_old_data, and whatever has come in since then.
move_old_data_back() {
    if [ -e "$work/old-data-moved" ]; then
        each_directory move_restored_out
        rm "$work/old-data-moved"
        sync "$work"
    fi
    each_directory move_back
    each_directory link_original
}

move_restored_out() {
    move_contents "$original" "$holder/new"
}

move_back() {
    move_contents "$holder/old" "$original"
}

# delete_copy: never deletes the old data.
delete_copy() {
    [ ! -d "$holder/new/pg_tblspc" ] || chmod u+w "$holder/new/pg_tblspc"
    rm -rf "${holder:?}/new" "${holder:?}/spool" "${holder:?}/unlisted"
    remove_empty_holder
}

remove_empty_holder() {
    rmdir "$holder/new" "$holder/old" "$holder" "$data.$name" 2>/dev/null || true
}

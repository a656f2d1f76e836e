#
#   sh THIS_FILE                          lists the steps (dry run)
#   sh THIS_FILE --execute                runs them, or goes on where the last run ended
#   sh THIS_FILE --execute --from STEP    runs them from this step on
#   sh THIS_FILE --execute --cutover      goes past the rehearsal of a restore or a major upgrade, and stops the cluster
#   sh THIS_FILE [--execute] --rollback   lists or runs the rollback of such a plan, or discards its rehearsal
#
# It refuses another cluster, and stops if the cluster differs from the plan. It records its progress in THIS_FILE.progress.
#
# PLAN_CONFIG    path of Patroni's configuration file on this host
# PLAN_TIMEOUT   seconds to wait for a step to finish (default 1800)
# PLAN_PATIENCE  seconds to wait for the expected state before a step (default 60)
# PLAN_HOOK      program that replaces ssh and the manual steps; called as PLAN_HOOK VERB SUBJECT VALUE
set -eu

execute='' cutover='' rollback='' from='' origin=$PWD
while [ $# -gt 0 ]; do
    case $1 in
        --execute) execute=yes ;;
        --cutover) cutover=yes ;;
        --rollback) rollback=yes ;;
        --from) from=${2:?--from needs a step number} && shift ;;
        *) echo "usage: $0 [--execute] [--cutover | --rollback] [--from STEP]" >&2 && exit 2 ;;
    esac
    shift
done
[ -z "$cutover" ] || [ -z "$rollback" ] || { echo '--cutover and --rollback exclude each other.' >&2 && exit 2; }

# The plan below sets these.
checksum='' planned_at='' way_back='' downtime_step='' cutover_step='' repeats_rehearsal=''
# The step that runs, and the commands that let the clients go on that it holds.
step=0 undo=''
# The option --from, until a record has taken its place.
unrecorded=${from:+ --from $from}
# The last record of an earlier run; the furthest step that has begun; and when the downtime began.
last_list='' last_step='' last_state='' reached='' down_since=''
# When the command of a step began, and how long those of the rehearsal have taken.
started_at=0 rehearsal_seconds=0
list=steps
[ -z "$rollback" ] || list=rollback

refuse() {
    printf '%s\n' "$1" >&2
    exit 2
}

stop() {
    printf 'STOPPED at step %s: %s. No later step was run.\n' "$step" "$1" >&2
    printf 'Check the cluster with patrolint status. To go on, run: sh %s --execute%s\n' "$0" "${cutover:+ --cutover}${rollback:+ --rollback}$unrecorded" >&2
    if [ -n "$cutover_step" ] && [ -z "$rollback" ] && [ "${reached:-$cutover_step}" -lt "$cutover_step" ]; then
        printf 'No member has stopped. To delete what the rehearsal has left, run: sh %s --execute --rollback\n' "$0" >&2
    elif [ -n "$way_back" ] && [ -z "$rollback" ] && [ "${reached:-$way_back}" -lt "$way_back" ]; then
        printf 'To go back to the old data, run: sh %s --execute --rollback\n' "$0" >&2
    fi
    exit 1
}

# release: lets the clients go on that a step has held. It also runs if the script stops or is interrupted.
release() {
    set -- "$undo"
    undo='' is_released=yes
    eval "$1"
    [ -n "$is_released" ]
}
trap release EXIT
trap 'exit 1' HUP INT TERM

# open_progress: reads the records of earlier runs, and opens the file for those of this one.
open_progress() {
    in_home=${HOME:+$HOME/patrolint-$checksum.progress} beside=''
    # If the script comes through a pipe, $0 is the shell.
    if grep -qsx "checksum=$checksum" "$0" 2>/dev/null; then beside=$0.progress; fi
    for file in "$beside" "$in_home"; do
        [ -r "$file" ] || continue
        while read -r owner own_list number state time; do
            [ "$owner" != "$checksum" ] || remember "$own_list" "$number" "$state" "$time"
        done <"$file"
    done
    [ -n "$execute" ] || return 0
    for file in "$beside" "$in_home"; do
        # Once the file in the home directory exists, it has the newest records.
        if [ -n "$file" ] && { [ "$file" = "$in_home" ] || [ ! -e "$in_home" ]; } && (: >>"$file") 2>/dev/null; then
            exec 3>>"$file"
            return
        fi
    done
    echo 'The progress cannot be saved here. If the script stops, go on with --from STEP.' >&2
    exec 3>/dev/null
}

# remember LIST STEP STATE TIME
remember() {
    last_list=$1 last_step=$2 last_state=$3
    if [ "$1" = steps ]; then
        [ "${reached:-0}" -ge "$2" ] || reached=$2
        [ "$2:$3" != "$downtime_step:ended" ] || down_since=$4
        [ "$2:$3" != 1:started ] || rehearsal_seconds=0
        [ "$3" != started ] || started_at=$4
        [ "$3" != returned ] || rehearsal_seconds=$((rehearsal_seconds + $4 - started_at))
    elif [ "$3" = finished ]; then
        reached='' down_since=''
    fi
}

# record STATE: the command of the step has "started" or "returned", the step has "ended", or all steps are "finished".
record() {
    set -- "$list" "$step" "$1" "$(now)"
    echo "$checksum $*" >&3
    remember "$@"
    unrecorded=''
}

now() {
    date +%s 2>/dev/null || echo 0
}

# choose_first_step FIRST LAST: sets from, and interrupted to the state in which an earlier run has left that step.
choose_first_step() {
    interrupted=''
    if [ -n "$from" ]; then
        case $from in *[!0-9]* | ??????*) refuse '--from needs a step number.' ;; esac
        if [ "$from" -lt 1 ] || [ "$from" -gt "$2" ]; then refuse "There is no step $from. The last one is step $2."; fi
        return
    fi
    from=$1
    [ -n "$execute" ] || return 0
    case $list:$last_list:$last_state in
        steps:steps:finished) echo "All steps are done already. To run them again, add --from $1." && exit ;;
        rollback:rollback:finished) echo 'The rollback is done already.' && exit ;;
        steps:rollback:finished) refuse 'This plan was rolled back. Make a new one.' ;;
        steps:rollback:*) refuse 'The rollback has begun. Finish it with --execute --rollback.' ;;
        rollback:steps:* | *::) return ;;
        *:ended) from=$((last_step + 1)) ;;
        *) from=$last_step interrupted=$last_state ;;
    esac
    if [ -n "$cutover" ] && [ -n "$repeats_rehearsal" ] && [ -z "$rollback" ] && [ "$reached" -lt "$cutover_step" ]; then
        from=$1 interrupted=''
        return
    fi
    step=$last_step
    echo "An earlier run has come to step $last_step of $2. This one goes on there."
}

# check_cutover_option: only --cutover leads to a step that stops the cluster.
check_cutover_option() {
    if [ -z "$cutover_step" ]; then
        [ -z "$cutover" ] || refuse 'This plan has no cutover. Leave out --cutover.'
    elif [ -n "$execute" ] && [ -z "$cutover" ]; then
        [ "$cutover_step" -gt 1 ] || refuse 'This plan has no rehearsal. To stop the cluster and replace its data, add --cutover.'
        # --from names a step of the cutover, or an earlier run has begun one. A finished rehearsal only prints its summary again.
        if [ "$from" -gt "$cutover_step" ] || [ "$from:$unrecorded" = "$cutover_step: --from $from" ] || [ "${reached:-0}" -ge "$cutover_step" ]; then
            refuse "The cutover begins with step $cutover_step. To go on with it, add --cutover."
        fi
    fi
}

# rehearsal_ends: whether the script stops before the cutover.
rehearsal_ends() {
    [ -n "$execute" ] || echo '-- The next steps need --cutover.'
    [ -n "$execute" ] && [ -z "$cutover" ] || return
    echo "The rehearsal has worked, and took $(duration 0 "$rehearsal_seconds"). No member has stopped."
}

# begin NUMBER TITLE: whether the step is to be carried out.
begin() {
    [ "$from" -le "$1" ] || return
    [ "$from" -eq "$1" ] || interrupted=''
    step=$1
    printf '== %s. %s\n' "$1" "$2"
    [ -n "$execute" ]
}

# is_due: whether the command of the step has yet to return.
is_due() {
    [ "$interrupted" != returned ]
}

# has_had_effect CONDITION...: whether the command that an earlier run has started has brought this state about.
has_had_effect() {
    [ -n "$interrupted" ] && look 1 "$@" 2>/dev/null
}

# release_leftovers COMMANDS: a run that was killed could not let the clients go on. Nothing may be held, so errors do not count.
release_leftovers() {
    [ -n "$interrupted" ] || return 0
    undo=$1
    release >/dev/null 2>&1 || true
}

# expect [CONDITION...]: the state before a step.
expect() {
    look "${PLAN_PATIENCE:-60}" "$@" || stop 'the cluster is not the planned one, or not in the state that the plan expects'
}

# await CONDITION...: the state after a step.
await() {
    look "${PLAN_TIMEOUT:-1800}" "$@" || stop "the cluster has not reached the expected state. To repeat this step, add --from $step"
}

finish() {
    if [ -n "$execute" ]; then
        record finished
        echo 'Done.'
    else
        echo 'Nothing was changed. Add --execute to run the steps.'
    fi
}

# duration FROM [TO]: the time between two moments, or from one until now.
duration() {
    set -- $((${2:-$(now)} - $1))
    if [ "$1" -lt 120 ]; then
        echo "$1 s"
    elif [ "$1" -lt 7200 ]; then
        echo "$(($1 / 60)) min"
    elif [ "$1" -lt 172800 ]; then
        echo "$(($1 / 3600)) h $(($1 % 3600 / 60)) min"
    else
        echo "$(($1 / 86400)) days"
    fi
}

# state_age: says how old the plan is.
state_age() {
    [ -z "$planned_at" ] || echo "This plan was made $(duration "$planned_at") ago."
}

# lost_since TIME: for how long the cluster has taken commits since then.
lost_since() {
    duration "$1" "$down_since"
}

# manually: lets the operator do it.
manually() {
    printf 'Do this step manually, then type "done": '
    read -r answer && [ "$answer" = 'done' ]
}

# reach COMMAND...: tries ssh and sudo before the first step. A later run may have to start a host that is down.
reach() {
    [ -z "$execute" ] || [ -n "${PLAN_HOOK:-}$interrupted" ] || [ "$from" -gt "${cutover_step:-1}" ] || "$@" >/dev/null || stop "the test of ssh and sudo failed ($*)"
}

# prepare COMMAND...: shortens the step, which is safe without it. A hook replaces ssh, so it is left out then.
prepare() {
    [ -n "${PLAN_HOOK:-}" ] || "$@" || echo 'The checkpoint failed, so the shutdown may take longer.' >&2
}

# on_host VERB SUBJECT VALUE COMMAND...
on_host() {
    if [ -n "${PLAN_HOOK:-}" ]; then
        (cd "$origin" && "$PLAN_HOOK" "$1" "$2" "$3")
    else
        verb=$1
        shift 3
        # A reboot ends the connection of ssh.
        "$@" || [ "$?:$verb" = 255:reboot ]
    fi
}

# request COMMAND...: runs patronictl, which exits with 0 also if Patroni refuses the request.
request() {
    answer=$("$@") || { printf '%s\n' "$answer" && return 1; }
    printf '%s\n' "$answer"
    case $answer in
        *'status unknown'*) ;;
        *'Failed: '* | *' failed, details: '*) return 1 ;;
    esac
}

# use_configuration [PATH]: sets config to the planned path, unless PLAN_CONFIG names another one.
use_configuration() {
    config=${PLAN_CONFIG:-${1:-}}
    case $config in /* | '') ;; *) config=$origin/$config ;; esac
}

# forget_addresses: patrolint does not read these variables, so they could send patronictl to a cluster that was not checked.
forget_addresses() {
    unset DCS_URL PATRONI_CONFIGURATION PATRONI_NAMESPACE
    for section in CONSUL ETCD ETCD3 EXHIBITOR ZOOKEEPER; do
        for key in HOST HOSTS PORT PROXY SRV URL; do unset "PATRONI_${section}_$key"; done
    done
}

# load_environment FILE: gives patronictl the variables of --env-file. No shell evaluates their values.
load_environment() {
    [ -n "$execute" ] || return 0
    [ -r "$1" ] || refuse "Cannot read $1."
    while read -r line || [ -n "$line" ]; do
        line=${line#export } && line=${line%"$(printf '\r')"} && value=${line#*=}
        case $value in \"*\" | \'*\') value=${value#?} && value=${value%?} ;; esac
        case $line in PATRONI_*=*) export "${line%%=*}=$value" ;; esac
    done <"$1"
}

# How the system tests wait. It needs only a POSIX shell with `local`, and BusyBox's tools.
# shellcheck shell=sh disable=SC3043

# Runs COMMAND until it succeeds, every EVENTUALLY_STEP seconds (1). It runs in this shell, so it can
# set variables, and is never interrupted. Its output is hidden. After SECONDS, this prints WHAT and
# the last output to standard error, and returns 1.
eventually() { # SECONDS WHAT COMMAND...
    # COMMAND sees these variables, so their names must not hide the caller's.
    local eventually_limit="$1" eventually_what="$2" eventually_end eventually_output
    shift 2
    eventually_end=$(($(date +%s) + eventually_limit))
    eventually_output=$(mktemp) || return 1
    until "$@" >"$eventually_output" 2>&1; do
        if [ "$(date +%s)" -gt "$eventually_end" ]; then
            echo "${0##*/}: timed out after $eventually_limit s: $eventually_what" >&2
            cat "$eventually_output" >&2
            rm -f "$eventually_output"
            return 1
        fi
        sleep "${EVENTUALLY_STEP:-1}"
    done
    rm -f "$eventually_output"
}

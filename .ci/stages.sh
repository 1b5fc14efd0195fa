# shellcheck shell=sh
# Runs the stages of .ci/run, which are its functions stage_NAME.

fail() {
  echo "ci: $*" >&2
  exit 1
}

# Starts a step in the background. The next `join`, or the end of the stage, waits for the step and fails with it.
beside() {
  "$@" &
  steps="$steps $!"
}

join() {
  status=0
  for step in $steps; do wait "$step" || status=$?; done
  steps=
  return "$status"
}

run_stages() {
  for stage; do
    command -v "stage_$stage" >/dev/null || fail "there is no stage $stage; choose from: ${stages-} nightly"
  done
  times='' result=0
  for stage; do
    echo "== $stage"
    began=$(date +%s)
    # Within `if` or before `||`, the shell would ignore the failures of the stage's steps.
    set +e
    (
      set -e
      steps=
      trap wait EXIT
      "stage_$stage"
      join
    )
    result=$?
    set -e
    [ "$result" = 0 ] && outcome=passed || outcome=FAILED
    line="== $stage $outcome in $(($(date +%s) - began)) s"
    echo "$line"
    times="$times$line
"
    [ "$result" = 0 ] || break
  done
  [ $# = 1 ] || printf '\n%s' "$times"
  exit "$result"
}

# shellcheck shell=sh
# Runs the stages of .ci/run, which are its functions stage_NAME.

fail() {
  echo "ci: $*" >&2
  exit 1
}

# Starts a step in the background. The next `join`, or the end of the stage, waits for the step and fails with it.
beside() {
  "$@" &
  steps="${steps-} $!"
}

join() {
  status=0
  for step in ${steps-}; do wait "$step" || status=$?; done
  steps=
  return "$status"
}

# Runs stages one after the other, and ends with the first stage that fails.
run() {
  for stage; do
    command -v "stage_$stage" >/dev/null || fail "there is no stage $stage; CONTRIBUTING.md lists the stages"
  done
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
    echo "== $stage $outcome in $(($(date +%s) - began)) s"
    [ "$result" = 0 ] || exit "$result"
  done
}

#!/bin/sh
# Replaces each member whose pod differs from the StatefulSet, and waits until all are ready: update.sh [FLAGS OF KUBECTL]
# It evicts the pods, so the disruption budget refuses while another member is down. It is safe to interrupt it, and to run it again.
# QUORATE_NAME names another StatefulSet than quorate.
set -eu
name=${QUORATE_NAME:-quorate}

# Without the budget, Kubernetes accepts every eviction.
namespace=$(kubectl "$@" get poddisruptionbudget "$name" --output='jsonpath={.metadata.namespace}')

reported=
report() {
  [ "$1" = "$reported" ] || echo "$1"
  reported=$1
}

# The budget counts only pods. A member whose pod is gone after a change of replicas is down, until it is removed.
has_surplus_volume() {
  surplus=$(kubectl "$@" get persistentvolumeclaims --selector="app=$name" --output=name |
    awk -F- -v replicas="$replicas" '$NF ~ /^[0-9]+$/ && $NF >= replicas { last = $NF } END { print last }')
  [ -n "$surplus" ]
}

set_fields='{.metadata.generation}:{.status.observedGeneration}:{.spec.replicas}:{.status.updateRevision}'
pod_fields='{.status.conditions[?(@.type=="Ready")].status},{.metadata.name},{.metadata.uid},'
pod_fields=$pod_fields'{.metadata.labels.controller-revision-hash},{.metadata.deletionTimestamp}'

while :; do
  state=$(kubectl "$@" get statefulset "$name" --output="jsonpath=$set_fields")
  IFS=: read -r generation observed replicas revision <<END
$state
END
  pods=$(kubectl "$@" get pods --selector="app=$name,controller-revision-hash" \
    --output="jsonpath={range .items[*]}$pod_fields{\"\\n\"}{end}")
  finished=$(echo "$pods" | awk -F, -v revision="$revision" '$1 == "True" && $4 == revision && $5 == "" { n++ } END { print n + 0 }')
  # A member that is not ready comes first, because the change may be its repair.
  next=$(echo "$pods" | awk -F, -v revision="$revision" '$2 != "" && $4 != revision && $5 == "" { print ($1 == "True"), $2, $3 }' |
    sort | head -n 1)
  read -r is_ready pod uid <<END
$next
END
  if [ "$generation" != "$observed" ]; then
    report "Waiting for Kubernetes to notice the change."
  elif [ -z "$pod" ]; then
    [ "$finished" -lt "$replicas" ] || break
    report "Waiting: $finished of $replicas members are up to date and ready."
  elif [ "$is_ready" = 1 ] && has_surplus_volume "$@"; then
    echo "$name-$surplus has a volume but is not among the $replicas replicas, so it may be a member that is down." >&2
    echo "Remove it with \`etcdctl member remove\`, delete the claim data-$name-$surplus, and run this script again." >&2
    exit 1
  elif response=$(
    printf '{"apiVersion":"policy/v1","kind":"Eviction","metadata":{"name":"%s"},"deleteOptions":{"preconditions":{"uid":"%s"}}}' "$pod" "$uid" |
      kubectl "$@" create --raw="/api/v1/namespaces/$namespace/pods/$pod/eviction" --filename=- 2>&1
  ); then
    report "Replacing $pod."
  else
    case $response in
      *TooManyRequests*) report "Waiting to replace $pod until the other members are ready." ;;
      # The pod was replaced in the meantime.
      *NotFound* | *Conflict*) ;;
      *) echo "$response" >&2 && exit 1 ;;
    esac
  fi
  sleep 1
done
echo "All $replicas members are up to date and ready."

#!/bin/sh
# Compiles the code of an installed Quorate for users who may not write to the installation. The argument is the folder
# that has `dist`. The first start of a member keeps its compiled code, so this starts a member on temporary files.
set -eu
installation=$1
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
rm -rf "$installation/code-cache"
quorate() { exec env -i PATH="$PATH" "$installation/dist/bin/quorate" "$@"; }

# A member with a memory limit needs other code than one without.
for limit in 0 1GiB; do
  : >log
  quorate --memory-limit=$limit --data-dir=$limit --unsafe-no-fsync --listen-peer-urls=unix://peer:0 \
    --listen-client-urls=unix://client:0 --advertise-client-urls=unix://client:0 2>>log &
  member=$!
  for _ in $(seq 600); do
    ! grep -q 'serving client traffic' log && kill -0 $member 2>/dev/null || break
    sleep 0.1
  done
  (quorate ctl --endpoints=unix://client:0 put key value) >>log 2>&1 && status=0 || status=$?
  kill $member 2>/dev/null || true
  wait $member 2>/dev/null || true
  [ $status = 0 ] || { cat log >&2 && exit 1; }
done

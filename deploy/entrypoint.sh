#!/bin/sh
# The commands of the image. Like etcd, a member refuses a flag beside its variable, so a flag removes the variable of the image.
# The system ends process 1 only at signals that have a handler.
trap 'exit 2' INT TERM
for argument do
  case ${argument%%=*} in
    -name | --name) unset ETCD_NAME ;;
    -data-dir | --data-dir) unset ETCD_DATA_DIR ;;
    -listen-client-urls | --listen-client-urls) unset ETCD_LISTEN_CLIENT_URLS ;;
    -advertise-client-urls | --advertise-client-urls) unset ETCD_ADVERTISE_CLIENT_URLS ;;
    -listen-metrics-urls | --listen-metrics-urls) unset ETCD_LISTEN_METRICS_URLS ;;
  esac
done
# The image of etcd has no entry point, so a command that was written for it begins with the program.
case ${0##*/}:${1-} in
  quorate:/usr/local/bin/etcd | quorate:/usr/local/bin/etcd[cu]tl) program=${1##*/} && shift && set -- "$program" "$@" ;;
esac
case ${0##*/} in
  etcd | etcdctl | etcdutl) set -- "${0##*/}" "$@" ;;
esac
# The Helm chart cannot know the domain of its Kubernetes, but the search list of a pod has it.
if [ -r "${QUORATE_DOMAIN_FROM-}" ] && [ -n "${ETCD_ADVERTISE_CLIENT_URLS-}" ]; then
  domain=$(sed -n 's/^search [^ ]* svc\.\([a-zA-Z0-9.-]*[a-zA-Z0-9]\).*/\1/p' "$QUORATE_DOMAIN_FROM")
  ETCD_ADVERTISE_CLIENT_URLS=$(echo "$ETCD_ADVERTISE_CLIENT_URLS" | sed "s/\.svc\.cluster\.local:/.svc.${domain:-cluster.local}:/g")
fi
# A member then checks its volumes, and listens for the health check.
export QUORATE_IMAGE=1
self=$(readlink -f "$0")
exec "${self%/*}/dist/bin/quorate" "$@"

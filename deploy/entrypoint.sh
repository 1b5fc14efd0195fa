#!/bin/sh
# The command `quorate` of the image. Like etcd, a member refuses a flag beside its variable, so a flag removes the variable of the image.
for argument do
  case ${argument%%=*} in
    -name | --name) unset ETCD_NAME ;;
    -data-dir | --data-dir) unset ETCD_DATA_DIR ;;
    -listen-client-urls | --listen-client-urls) unset ETCD_LISTEN_CLIENT_URLS ;;
    -advertise-client-urls | --advertise-client-urls) unset ETCD_ADVERTISE_CLIENT_URLS ;;
    -listen-metrics-urls | --listen-metrics-urls) unset ETCD_LISTEN_METRICS_URLS ;;
  esac
done
case ${0##*/} in
  etcdctl | etcdutl) set -- "${0##*/}" "$@" ;;
esac
self=$(readlink -f "$0")
exec "${self%/*}/dist/bin/quorate" "$@"

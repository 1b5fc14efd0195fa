#!/bin/sh
# Makes an authority and a certificate for members and clients in the folder FOLDER: make-certificates.sh FOLDER [NAMESPACE]
# In a folder that has an authority it renews only the certificate, so that old and new certificates trust each other.
set -eu
folder=$1
namespace=${2:-default}
domain=${CLUSTER_DOMAIN:-cluster.local}
# The name of the service, which is another one for some releases of the Helm chart.
name=${QUORATE_NAME:-quorate}
set -- localhost 127.0.0.1 ::1
for host in "$name" "*.$name-members"; do
  set -- "$@" "$host" "$host.$namespace" "$host.$namespace.svc" "$host.$namespace.svc.$domain"
done
# A clone that is built comes before an installed command, which may be older.
clone=$(dirname "$0")/../..
if [ -d "$clone/.build/bundle" ]; then PATH=$clone/bin:$PATH; else PATH=$PATH:$clone/bin; fi
exec quorate cert sign --dir="$folder" --common-name=quorate tls "$@"

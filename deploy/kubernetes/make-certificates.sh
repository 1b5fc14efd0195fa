#!/bin/sh
# Makes an authority and a certificate for members and clients in the folder FOLDER: make-certificates.sh FOLDER [NAMESPACE]
# In a folder that has an authority it renews only the certificate, so that old and new certificates trust each other.
set -eu
folder=$1
namespace=${2:-default}
# A member accepts a peer only if the certificate has the full name that a reverse lookup of its address returns.
domain=${CLUSTER_DOMAIN:-cluster.local}
# The name of the service, which is another one for some releases of the Helm chart.
name=${QUORATE_NAME:-quorate}
mkdir -p "$folder"
cd "$folder"
members="$name-members"
if [ ! -e ca.crt ] && [ ! -e ca.key ]; then
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 3650 -subj "/CN=Quorate authority" \
    -keyout ca.key -out ca.crt 2>/dev/null
elif [ ! -r ca.crt ] || [ ! -r ca.key ]; then
  echo "make-certificates: a renewal needs both ca.crt and ca.key in $folder" >&2
  exit 1
fi
openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=quorate" -keyout tls.key -out tls.csr 2>/dev/null
cat >extensions <<EOF
keyUsage = digitalSignature
extendedKeyUsage = serverAuth, clientAuth
subjectAltName = DNS:localhost, IP:127.0.0.1, DNS:$name, DNS:$name.$namespace.svc, \
DNS:*.$members, DNS:*.$members.$namespace.svc, DNS:*.$members.$namespace.svc.$domain
EOF
openssl x509 -req -days 365 -in tls.csr -CA ca.crt -CAkey ca.key -CAcreateserial -extfile extensions -out tls.crt 2>/dev/null
rm tls.csr extensions

#!/bin/sh
# The health check of the image. A member whose settings lack the port 2381 listens on a free port of 127.0.0.127.
address=127.0.0.1:2381
for listener in $(awk '$2 ~ /^7F00007F:/ && $4 == "0A" { print substr($2, 10) ":" $10 }' /proc/net/tcp); do
  # In the network of the host, the listener may belong to another container.
  ls -l /proc/[0-9]*/fd 2>/dev/null | grep -qF "socket:[${listener#*:}]" && address=127.0.0.127:$((0x${listener%:*}))
done
# Docker passes a configured proxy to each container, and -Y off bypasses it.
exec wget -Y off -q -O /dev/null "http://$address/readyz"

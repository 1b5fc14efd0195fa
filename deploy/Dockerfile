# An image of a member that runs as an ordinary user on a read-only root file system. In the folder of the clone:
#   docker build --file deploy/Dockerfile --tag quorate .
#   docker run --read-only --publish 127.0.0.1:2379:2379 --volume quorate:/var/lib/quorate quorate
FROM node:26-alpine AS build
WORKDIR /source
COPY . .
RUN npm ci --ignore-scripts --no-audit --no-fund
# npm builds the package before it packs it. The image needs only the command.
RUN npm pack --silent --pack-destination=/tmp && mkdir /quorate && tar -xzf /tmp/quorate-*.tgz -C /quorate --strip-components=1 \
  && rm -r /quorate/dist/types /quorate/dist/all.cjs /quorate/dist/*.cts && cp deploy/entrypoint.sh deploy/fill-cache.sh deploy/health-check.sh /quorate

FROM node:26-alpine
COPY --from=build /quorate /usr/lib/quorate
# A new volume gets the owner of its mount point, so the usual data directories of etcd exist too.
RUN for name in quorate etcd etcdctl etcdutl; do ln -s /usr/lib/quorate/entrypoint.sh /usr/local/bin/$name; done \
  && for folder in /var/lib/quorate /var/lib/etcd /etcd-data /default.etcd; do mkdir $folder && chown 65532:65532 $folder; done
RUN /usr/lib/quorate/fill-cache.sh /usr/lib/quorate && ls /usr/lib/quorate/code-cache/serve-*-gc
USER 65532:65532
VOLUME /var/lib/quorate
EXPOSE 2379 2380
# Flags replace these settings. The health checks need no certificate, because they have a port of their own.
ENV ETCD_NAME=default
ENV ETCD_DATA_DIR=/var/lib/quorate
ENV ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379
ENV ETCD_ADVERTISE_CLIENT_URLS=http://localhost:2379
ENV ETCD_LISTEN_METRICS_URLS=http://127.0.0.1:2381
# A start with many keys can take minutes. The start period ends with the first check that succeeds.
HEALTHCHECK --interval=10s --start-period=30m CMD ["/usr/lib/quorate/health-check.sh"]
ENTRYPOINT ["quorate"]

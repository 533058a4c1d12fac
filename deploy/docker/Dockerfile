# Builds the etcd-ts image from the release archive. The context is a clone, or the unpacked archive for the image's platform:
#
#   docker build -f deploy/docker/Dockerfile -t etcd-ts .
#   docker build -f deploy/docker/Dockerfile --target drop-in -t etcd-ts:drop-in .
FROM docker.io/library/node:26-bookworm AS build
WORKDIR /build
COPY . source
RUN test -d source/runtime || (cd source && rm -rf node_modules && npm run release -- ../release --prebuilt)
RUN if test -d source/runtime; then mv source etcd-ts; else mkdir etcd-ts && tar -xzf release/*.tar.gz -C etcd-ts --strip-components=1; fi

# Replaces etcd's image in existing manifests: it runs as root, has no entry point, and has the commands in /usr/local/bin.
FROM docker.io/library/debian:bookworm-slim AS drop-in
# The archive includes Node.
COPY --from=build /build/etcd-ts /opt/etcd-ts
RUN ln -s /opt/etcd-ts/etcd /opt/etcd-ts/etcdctl /opt/etcd-ts/etcdutl /usr/local/bin/
WORKDIR /var/lib/etcd
EXPOSE 2379 2380
CMD ["/usr/local/bin/etcd"]

# The default image runs without privileges.
FROM drop-in
# Any uid can create its data directory here, which etcd makes private.
RUN install -d -m 1777 /var/lib/etcd
# No ETCD_ variable is set here: it would conflict with the flag of the same name.
ENV PATH=/opt/etcd-ts:$PATH
# A numeric user lets Kubernetes verify runAsNonRoot.
USER 1000:1000
VOLUME /var/lib/etcd
ENTRYPOINT ["etcd"]
CMD ["--data-dir=/var/lib/etcd/data", "--listen-client-urls=http://0.0.0.0:2379", "--advertise-client-urls=http://localhost:2379"]

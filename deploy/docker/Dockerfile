# Builds the etcd-ts image. The context is a clone, or the directory of the installed package:
#
#   docker build -f deploy/docker/Dockerfile -t etcd-ts .
FROM node:22-bookworm-slim AS build
WORKDIR /build
COPY . .
# A clone is compiled here. The installed package already has dist/.
RUN test ! -d packages || npm ci --no-audit --no-fund
RUN mkdir package && cp -R bin dist package.json package && tar -czf etcd-ts.tgz package
RUN npm install --global --prefix /opt/etcd-ts --no-audit --no-fund ./etcd-ts.tgz

FROM node:22-bookworm-slim
COPY --from=build /opt/etcd-ts /opt/etcd-ts
RUN install -d -o 1000 -g 1000 -m 700 /var/lib/etcd
# No ETCD_ variable is set here: it would conflict with the flag of the same name.
ENV PATH=/opt/etcd-ts/bin:$PATH
# A numeric user lets Kubernetes verify runAsNonRoot.
USER 1000:1000
WORKDIR /var/lib/etcd
VOLUME /var/lib/etcd
EXPOSE 2379 2380
ENTRYPOINT ["etcd"]
CMD ["--data-dir=/var/lib/etcd/data", "--listen-client-urls=http://0.0.0.0:2379", "--advertise-client-urls=http://localhost:2379"]

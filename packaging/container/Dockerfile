# The image of jeton: one static program, without a shell, as user 65532.
#
#   docker build -f packaging/container/Dockerfile -t jeton .
#
# With `--build-arg SOURCE_COMMIT=$(git rev-parse HEAD)`, `jeton --version` names the commit.
#
# docs/guide/containers.md shows how to run it. It must build with Docker 20.10 (Debian 12).

# The image that provides jeton: the one that is compiled here, or that of a release.
ARG JETON_IMAGE=compiled

FROM rust:1.100-slim-trixie AS build
# hadolint ignore=DL3008
RUN apt-get update && \
    apt-get install -y --no-install-recommends musl-tools && \
    rm -rf /var/lib/apt/lists/* && \
    rustup target add "$(uname -m)-unknown-linux-musl"
WORKDIR /src
COPY . .
ARG SOURCE_COMMIT
# The path of a finished static binary below packaging/, such as that of `make guided`.
ARG JETON_BINARY
RUN if [ -z "$JETON_BINARY" ]; then packaging/static.sh; fi && \
    packaging/container/root.sh "${JETON_BINARY:-target/dist/jeton}" /image

FROM scratch AS compiled
COPY --from=build /image/ /
USER 65532:65532
WORKDIR /var/lib/jeton
VOLUME /var/lib/jeton
# This user cannot open port 443 everywhere.
ENV JETON_PUBLIC_LISTEN=0.0.0.0:8443
EXPOSE 8443
HEALTHCHECK --start-period=5m --interval=10s CMD ["jeton", "healthcheck"]
ENTRYPOINT ["jeton"]
CMD ["serve", "--wait"]

# The builder skips the two stages above if this names another image.
# hadolint ignore=DL3006
FROM ${JETON_IMAGE} AS jeton

# The services `openvpn` and `enforce` of compose.yaml.
FROM debian:trixie-slim AS openvpn
# hadolint ignore=DL3008
RUN apt-get update && \
    apt-get install -y --no-install-recommends easy-rsa iptables openvpn && \
    rm -rf /var/lib/apt/lists/*
COPY --from=jeton /usr/bin/jeton /usr/bin/jeton
COPY packaging/container/openvpn.sh /usr/bin/openvpn.sh
HEALTHCHECK --start-period=1m --interval=5s CMD ["test", "-e", "/etc/openvpn/server/enforce.toml"]
CMD ["openvpn.sh"]

FROM jeton

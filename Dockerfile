# The image for Belay servers and witnesses. See docs/docker.md.

# Any Debian 13 image. Without a registry, deployment/docker/base-image.sh makes one.
ARG BASE_IMAGE=debian:13-slim

FROM ${BASE_IMAGE} AS runtime
ARG DEBIAN_FRONTEND=noninteractive
# Belay brings its own QEMU and Java. wireguard-go encrypts on hosts whose kernel cannot.
RUN apt-get update && apt-get upgrade -y \
    && apt-get install -y --no-install-recommends ca-certificates iproute2 nftables openssh-client restic socat wireguard-go wireguard-tools \
    && apt-get clean && rm -rf /var/lib/apt/lists/*
LABEL org.opencontainers.image.title=Belay
ENV BELAY_CONTAINER=yes
VOLUME /var/lib/belay
# On a busy machine, a node takes minutes to start. The first successful check ends the start period.
HEALTHCHECK --interval=5s --timeout=5s --start-period=10m CMD ["/usr/lib/belay/docker/health"]
ENTRYPOINT ["/usr/lib/belay/docker/belay-init"]

# `./belay package` builds this target, with its staged files as the context. Its image and packages then have the same
# QEMU version, which lockstep between them requires.
FROM runtime AS staged
COPY . /

FROM ${BASE_IMAGE} AS build
ARG DEBIAN_FRONTEND=noninteractive
RUN mkdir -p /usr/share/man/man1 && apt-get update && apt-get upgrade -y \
    && apt-get install -y --no-install-recommends ca-certificates openjdk-25-jdk-headless
WORKDIR /src
# Tools and QEMU come first, so that a change to the Java code does not download them again.
COPY deployment/setup deployment/setup
COPY cluster-node/src/main/resources/dev/belay/tested-versions.properties cluster-node/src/main/resources/dev/belay/
RUN deployment/setup/packages.sh && deployment/setup/qemu.sh --private
COPY . .
RUN ./belay package --only stage --out /packages

FROM runtime
COPY --from=build /packages/stage /

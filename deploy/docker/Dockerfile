# The image of every Sextant process: the servers and the command. From the repository's root:
#
#   docker build --network host -t sextant:local -f deploy/docker/Dockerfile .
#
# `--target runtime` stops before compiling: deploy/docker/build-image.sh puts binaries that are already
# built on top of it. `--build-arg DEBIAN=trixie` takes Debian 13.
ARG DEBIAN=bookworm
FROM debian:${DEBIAN}-slim AS runtime
COPY deploy/install-deps.sh /tmp/install-deps.sh
# HAProxy and the folders under /zones are for docker-compose.yml.
RUN /tmp/install-deps.sh --runtime && apt-get install -y -qq --no-install-recommends haproxy \
 && rm -rf /var/lib/apt/lists/* /tmp/install-deps.sh \
 && useradd --system --uid 10001 --no-create-home sextant \
 && for zone in az1 az2 az3; do mkdir -p /zones/$zone/1/$zone-a /zones/$zone/1/$zone-b; done \
 && mkdir /data /tls /archive /var/lib/sextant \
 && chown -R sextant /data /tls /archive /var/lib/sextant /zones
COPY deploy/docker/compose-haproxy.cfg /etc/sextant/
USER sextant
# Made while /data belongs to the user, so that a new named volume mounted here does too; likewise the others.
VOLUME /data
WORKDIR /data
CMD ["sextant", "--help"]

FROM debian:${DEBIAN}-slim AS compiled
COPY deploy/install-deps.sh /src/deploy/install-deps.sh
RUN /src/deploy/install-deps.sh --build
COPY --from=mambaorg/micromamba:2.9.0 /bin/micromamba /usr/local/bin/
COPY deploy/docker/install-toolchain.sh /src/deploy/docker/
RUN /src/deploy/docker/install-toolchain.sh /opt/toolchain
ENV PATH=/opt/toolchain/bin:$PATH
COPY . /src
WORKDIR /src
# The same command as in CI, and therefore the compiler and the flags that are tested.
RUN CCACHE_DISABLE=1 make build && strip build/bin/*

FROM runtime
COPY --from=compiled /src/build/bin/ /usr/local/bin/

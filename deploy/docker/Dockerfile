# The image of every Sextant process: the servers and the command. From the repository's root:
#
#   docker build --network host -t sextant:local -f deploy/docker/Dockerfile .
#
# `--target runtime` stops before compiling: deploy/docker/build-image.sh puts binaries that are already
# built on top of it. `--build-arg DEBIAN=trixie` takes Debian 13.
ARG DEBIAN=bookworm
FROM debian:${DEBIAN}-slim AS runtime
COPY deploy/install-deps.sh /tmp/install-deps.sh
RUN /tmp/install-deps.sh --runtime && rm -rf /var/lib/apt/lists/* /tmp/install-deps.sh \
 && useradd --system --uid 10001 --no-create-home sextant \
 && install -d -o sextant /data /tls
USER sextant
# Made while /data belongs to the user, so that a new named volume mounted here does too; likewise /tls.
VOLUME /data
WORKDIR /data
CMD ["sextant", "--help"]

FROM debian:${DEBIAN}-slim AS compiled
COPY deploy/install-deps.sh /src/deploy/install-deps.sh
RUN /src/deploy/install-deps.sh
COPY . /src
WORKDIR /src
RUN cmake --preset release -DSEXTANT_BUILD_TESTS=OFF -DSEXTANT_BUILD_BENCH=OFF \
 && cmake --build build/release --target sextant sextant-storage-node sextant-compute-node sextant-edge-node \
 && strip build/release/bin/*

FROM runtime
COPY --from=compiled /src/build/release/bin/ /usr/local/bin/

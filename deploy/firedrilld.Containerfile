# The node `firedrilld`, configured by FIREDRILL_SECTION__KEY or by a firedrill.toml in its volume.
#
#   podman build -f deploy/firedrilld.Containerfile -t firedrilld .
FROM docker.io/library/rust:1.100-slim-bookworm AS build
WORKDIR /src
COPY . .
RUN cargo build --profile dist --locked --package firedrill-daemon

FROM docker.io/library/debian:bookworm-slim
# For sslmode=verify-full with a database whose certificate a public authority signed.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY --from=build /src/target/dist/firedrilld /usr/local/bin/firedrilld
RUN install -d -o 65532 -g 65532 -m 700 /var/lib/firedrill
USER 65532:65532
# The default store is a file in the working directory.
WORKDIR /var/lib/firedrill
# The default state folder has to outlast the container.
ENV XDG_STATE_HOME=/var/lib/firedrill/state
VOLUME /var/lib/firedrill
EXPOSE 3000 7946
ENTRYPOINT ["/usr/local/bin/firedrilld"]

# The image of the operator and its members. Build it from the top of the repository:
#
#   docker build -f Manifests/Dockerfile -t REPOSITORY:0.1.0 .
FROM swift:6.3-bookworm AS build
WORKDIR /src
COPY .ci/setup .ci/
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates tzdata && .ci/setup
COPY Package.swift ./
COPY Sources Sources
# SwiftPM rejects a package whose test directories are missing.
COPY Tests Tests
RUN swift build -c release --product etcd-operator && swift build -c release --product etcd-member
COPY .ci/image .ci/copy-executable.c .ci/
RUN .ci/image --root /image

FROM scratch
COPY --from=build /image /
ENV PATH=/usr/local/bin
USER 65532:65532
ENTRYPOINT ["/usr/local/bin/etcd-operator"]

# The released image. image.sh prepares the files of each platform, so there is no base image to trust.
FROM scratch
ARG TARGETARCH
COPY $TARGETARCH/ /
LABEL org.opencontainers.image.source=https://github.com/ndyakov/go-redlock
USER 65532:65532
ENTRYPOINT ["/redlock"]

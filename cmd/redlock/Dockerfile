# The command as an image from your own sources. Releases use hack/release/Dockerfile. From the root of the repository:
#
#   docker build -f cmd/redlock/Dockerfile -t redlock .
#
# Or with a binary that is there already, and no image to pull:
#
#   CGO_ENABLED=0 go build -trimpath -o bin/redlock ./cmd/redlock
#   docker build -f cmd/redlock/Dockerfile --target prebuilt -t redlock bin

FROM scratch AS prebuilt
COPY redlock /redlock
USER 65532:65532
ENTRYPOINT ["/redlock"]

FROM golang:1 AS build
WORKDIR /src
COPY . .
RUN CGO_ENABLED=0 go -C hack/binary build -trimpath -ldflags '-s -w' -o /redlock github.com/ndyakov/go-redlock/cmd/redlock

FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /redlock /redlock
USER 65532:65532
ENTRYPOINT ["/redlock"]

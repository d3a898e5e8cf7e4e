# From the root of the repository, because go.mod takes the library from there:
#
#   docker build -f examples/cron/Dockerfile -t task-controller .
#
# Or with a binary that is there already, and no image to pull:
#
#   CGO_ENABLED=0 go -C examples/cron build -trimpath -o ../../bin/cron .
#   docker build -f examples/cron/Dockerfile --target prebuilt -t task-controller bin

FROM scratch AS prebuilt
COPY cron /cron
USER 65532:65532
ENTRYPOINT ["/cron"]

FROM golang:1.26 AS build
WORKDIR /src
COPY go.mod go.sum ./
COPY examples/cron/go.mod examples/cron/go.sum examples/cron/
RUN go -C examples/cron mod download
COPY . .
RUN CGO_ENABLED=0 go -C examples/cron build -trimpath -ldflags '-s -w' -o /cron .

FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /cron /cron
USER 65532:65532
ENTRYPOINT ["/cron"]

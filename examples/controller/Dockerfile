# From the root of the repository:
#
#   docker build -f examples/controller/Dockerfile -t example-controller .
#
# In your own module, change the package below to ".".
#
# With a binary that is there already, and no image to pull:
#
#   CGO_ENABLED=0 go build -trimpath -o bin/controller ./examples/controller
#   docker build -f examples/controller/Dockerfile --target prebuilt -t example-controller bin

FROM scratch AS prebuilt
COPY controller /controller
USER 65532:65532
ENTRYPOINT ["/controller"]

FROM golang:1.26 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -ldflags '-s -w' -o /controller ./examples/controller

FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /controller /controller
USER 65532:65532
ENTRYPOINT ["/controller"]

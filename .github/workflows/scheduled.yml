# Once a day: the stages of .ci/run, of which the searches run for much longer, the release check, and the tests on macOS and Windows.
name: scheduled
on:
  schedule:
    - cron: "23 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  all:
    uses: ./.github/workflows/stages.yml
    with:
      stages: nightly

  long:
    name: ${{ matrix.run }}
    runs-on: ubuntu-latest
    timeout-minutes: 330
    strategy:
      fail-fast: false
      matrix:
        run:
          - UPDATE=1 .ci/run versions
          - GOTOOLCHAIN=go1.25.0 make test
          - make sim SEEDS=100000
          - make model
          - make mutants
          - make fuzz
          - make chaos PLANS=200
          - make soak MINUTES=60
          - make test-kind
          - make bench-peers-check
          - make release-check STRICT=1
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # for the released commits
      - uses: actions/setup-go@v5
        with:
          go-version: stable
          check-latest: true # the release check refuses a Go with known vulnerabilities
      - run: sudo make redis-server
      - uses: mamba-org/setup-micromamba@v2 # for the servers of Kubernetes
      - run: go install sigs.k8s.io/kind@v0.33.0
        if: contains(matrix.run, 'test-kind')
      - run: ${{ matrix.run }}
        env:
          TMPDIR: ${{ runner.temp }} # where tests store the timeline of a failure
      - uses: actions/upload-artifact@v4
        if: failure() && contains(matrix.run, 'chaos')
        with:
          name: chaos
          path: ${{ runner.temp }}/chaos-*
      - uses: actions/upload-artifact@v4
        if: failure() && contains(matrix.run, 'fuzz')
        with:
          name: fuzz
          path: "**/testdata/fuzz"

  platforms:
    name: tests on ${{ matrix.os }}
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version: stable
      - run: brew install redis
        if: runner.os == 'macOS'
      - run: go vet ./...
      - run: go list -tags long ./... | grep -v /test/monitoring | xargs go test -timeout 30m -tags long # tests that start a redis-server are skipped on Windows
      - run: for module in examples/*/go.mod integrations/*/go.mod; do go -C "$(dirname "$module")" test -timeout 10m ./...; done

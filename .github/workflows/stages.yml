# Runs each stage of .ci/run as a job of its own. The other workflows call this one.
name: stages
on:
  workflow_call:
    inputs:
      stages:
        description: The argument of .ci/run. It is empty for the gate, or "nightly" or "all".
        type: string
        default: ""

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      stages: ${{ steps.list.outputs.stages }}
    steps:
      - uses: actions/checkout@v4
      - id: list
        shell: bash # with pipefail
        run: .ci/run list ${{ inputs.stages }} | jq -Rnr '"stages=\([inputs])"' >>"$GITHUB_OUTPUT"

  stage:
    name: ${{ matrix.stage }}
    needs: list
    runs-on: ubuntu-latest
    timeout-minutes: 70
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(needs.list.outputs.stages) }}
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # for the released commits
      - uses: actions/setup-go@v5
        id: go
        with:
          go-version: stable
          cache: false # its one cache would hold only what the fastest stage has compiled
      - uses: actions/cache@v4
        if: inputs.stages == '' # the caches of all stages would push those of the gate out
        with:
          path: |
            ~/.cache/go-build
            ~/go/pkg/mod
          key: ${{ matrix.stage }}-${{ steps.go.outputs.go-version }}-${{ hashFiles('**/go.sum') }}
      - uses: mamba-org/setup-micromamba@v2 # for the servers of Kubernetes, Redis, Valkey and Kvrocks
      - run: sudo make redis-server prometheus sqlite3 interpreters tini systemd-analyze chromium haproxy # the script installs them only as root
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0 # Ubuntu forbids users the namespaces that this stage makes
        if: matrix.stage == 'container'
      - run: .ci/run ${{ matrix.stage }}
        env:
          TMPDIR: ${{ runner.temp }} # where tests store the timeline of a failure
      - uses: actions/upload-artifact@v4
        if: failure() && matrix.stage == 'chaos'
        with:
          name: chaos-stage
          path: ${{ runner.temp }}/chaos-*

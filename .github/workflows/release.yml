# Builds the redlock command for a tag such as v0.2.0, and attests where the binaries come from. CONTRIBUTING.md has the steps before.
name: release
on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

jobs:
  release:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    permissions:
      contents: write # the release
      id-token: write # signs the attestations, without a key
      attestations: write
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # release-check compares with the last tag
      - uses: actions/setup-go@v5
        with:
          go-version: stable # the newest fixes of the standard library are in the binaries
          check-latest: true
          cache: false # nothing that another workflow has stored gets into a release
      - name: the tag is the version of the changelog
        run: grep -q "^## \[${GITHUB_REF_NAME#v}\] - 20" CHANGELOG.md
      - run: make release-check STRICT=1
      - run: make release-build
      - uses: actions/attest-build-provenance@v2
        with:
          subject-checksums: dist/SHA256SUMS
      - name: publish
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          awk -v version="${GITHUB_REF_NAME#v}" '/^## /{ on = index($0, "[" version "]") } /^\[[^]]*\]: /{ on = 0 } on && !/^## /' CHANGELOG.md |
            sed "s#](docs/#](https://github.com/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/docs/#g" >notes.md
          gh release create "$GITHUB_REF_NAME" --verify-tag --title "$GITHUB_REF_NAME" --notes-file notes.md dist/*

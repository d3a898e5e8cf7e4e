# Publishes the redlock command for a tag such as v0.2.0, as binaries and as an image, and attests where they come from.
# All stages of .ci/run must pass first.
# Started by hand, it is a dry run that builds everything and publishes nothing. CONTRIBUTING.md has the steps.
name: release
on:
  push:
    tags: ["v[0-9]*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  changelog: # first, because the stages take long
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      version: ${{ steps.check.outputs.version }}
    steps:
      - uses: actions/checkout@v4
      - name: the changelog begins with this version, and gives its date
        id: check
        env:
          TAG: ${{ github.event_name == 'push' && github.ref_name || '' }}
        run: |
          version=$(hack/release/version.sh "$TAG")
          echo "version=$version" >>"$GITHUB_OUTPUT"

  all:
    needs: changelog
    uses: ./.github/workflows/stages.yml
    with:
      stages: all

  release:
    needs: [changelog, all]
    runs-on: ubuntu-latest
    timeout-minutes: 60
    permissions:
      contents: write # the release
      packages: write # the image
      id-token: write # signs the attestations, without a key
      attestations: write
    env:
      IS_RELEASE: ${{ github.event_name == 'push' }}
      VERSION: ${{ needs.changelog.outputs.version }}
      IMAGE: ghcr.io/${{ github.repository }}
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # release-check compares with the last tag
      - uses: actions/setup-go@v5
        with:
          go-version: stable # the newest fixes of the standard library are in the binaries
          check-latest: true
          cache: false # nothing that another workflow has stored gets into a release
      - uses: docker/setup-buildx-action@v3 # one image for two platforms
        id: buildx
      - run: make release-check STRICT=1
      - run: make release-build
      - name: build the image
        run: hack/release/image.sh dist --builder "${{ steps.buildx.outputs.name }}" --platform linux/amd64,linux/arm64
      - name: write the notes
        run: |
          awk -v version="${VERSION#v}" '/^## /{ on = index($0, "[" version "]") } /^\[[^]]*\]: /{ on = 0 } on && !/^## /' CHANGELOG.md |
            sed "s#](docs/#](https://github.com/$GITHUB_REPOSITORY/blob/$VERSION/docs/#g" | tee notes.md
      - uses: actions/attest-build-provenance@v2
        if: env.IS_RELEASE == 'true'
        with:
          subject-checksums: dist/SHA256SUMS
      - name: publish the image
        id: image
        if: env.IS_RELEASE == 'true'
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          hack/release/image.sh dist --builder "${{ steps.buildx.outputs.name }}" --platform linux/amd64,linux/arm64 \
            --tag "$IMAGE:$VERSION" --push --metadata-file image.json
          echo "digest=$(jq -r '."containerimage.digest"' image.json)" >>"$GITHUB_OUTPUT"
      - uses: actions/attest-build-provenance@v2
        if: env.IS_RELEASE == 'true'
        with:
          subject-name: ${{ env.IMAGE }}
          subject-digest: ${{ steps.image.outputs.digest }}
      - name: publish the binaries
        if: env.IS_RELEASE == 'true'
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$VERSION" --verify-tag --title "$VERSION" --notes-file notes.md dist/*

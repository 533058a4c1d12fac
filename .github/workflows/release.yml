# Builds the files of a release as workflow artifacts. Publishes nothing.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  build:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm, macos-15-intel, macos-15]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - name: Check that the tag names the version
        run: test "$GITHUB_REF_NAME" = "v$(node -p 'require("./package.json").version')"
      - run: npm run release
      - name: Unpack and start the archive
        run: |
          mkdir unpacked
          tar -xzf release/*.tar.gz -C unpacked --strip-components=1
          unpacked/etcd --version
      - name: Build the image from the archive
        if: runner.os == 'Linux'
        run: |
          docker build -f unpacked/deploy/docker/Dockerfile -t "etcd-ts:${GITHUB_REF_NAME#v}" unpacked
          docker run --rm "etcd-ts:${GITHUB_REF_NAME#v}" --version
          docker save "etcd-ts:${GITHUB_REF_NAME#v}" | gzip >release/etcd-ts-image.tgz
          cd release && sha256sum etcd-ts-image.tgz >>SHA256SUMS
      - uses: actions/upload-artifact@v4
        with:
          name: release-${{ matrix.runner }}
          path: release/

# Publishes a release for a tag: the archives on the repository's releases page, and the images and the chart in its container
# registry. It publishes to npm only if the repository has the variable PUBLISH_TO_NPM=true, by trusted publishing.
# The logic is in scripts/releasing/publish.mjs.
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
      - if: runner.os == 'Linux'
        uses: mamba-org/setup-micromamba@v2
      - if: runner.os == 'Linux'
        run: sudo apt-get update && sudo apt-get install --yes buildah
      - run: npm run release
      # As root, buildah needs no user namespaces, which Ubuntu restricts.
      - run: sudo "$(command -v node)" scripts/releasing/publish.mjs check release --tag "$GITHUB_REF_NAME"
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.runner }}
          path: release/

  publish:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
      # Trusted publishing needs this, a GitHub-hosted runner, and npm 11.5.1 or later, which Node 26 includes.
      id-token: write
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 26
          registry-url: https://registry.npmjs.org
          package-manager-cache: false
      - uses: actions/download-artifact@v5
        with:
          path: built
      - name: Push the images and the chart
        run: |
          echo "$GH_TOKEN" | buildah login --username "$GITHUB_ACTOR" --password-stdin ghcr.io
          echo "$GH_TOKEN" | helm registry login --username "$GITHUB_ACTOR" --password-stdin ghcr.io
          node scripts/releasing/publish.mjs push built/* --out release \
            --image "ghcr.io/$GITHUB_REPOSITORY" --charts "ghcr.io/$GITHUB_REPOSITORY_OWNER/charts"
      - run: node scripts/releasing/publish.mjs attach release --tag "$GITHUB_REF_NAME" --repository "$GITHUB_REPOSITORY"
      - if: vars.PUBLISH_TO_NPM == 'true'
        run: node scripts/releasing/publish.mjs npm release --registry https://registry.npmjs.org --repository "$GITHUB_REPOSITORY"

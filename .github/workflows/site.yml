# Builds the manual's website for every change to it. A manual run also publishes it on GitHub Pages, which must be
# enabled in the repository's settings, with GitHub Actions as its source.
name: Site

on:
  pull_request:
    paths: ["**.md", "docs/**", "site/**"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: read
      pages: read
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - id: pages
        if: github.event_name == 'workflow_dispatch'
        uses: actions/configure-pages@v5
      - run: npm run site
        env:
          ETCD_TS_SITE_BASE: ${{ steps.pages.outputs.base_path }}/
      - uses: actions/upload-pages-artifact@v4
        with:
          path: site/dist/html

  publish:
    if: github.event_name == 'workflow_dispatch'
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    concurrency: pages
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - id: deployment
        uses: actions/deploy-pages@v4

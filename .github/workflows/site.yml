# Publishes the documentation to GitHub Pages.
name: Site

on:
  push:
    branches: [main]
  workflow_dispatch:

permissions: {}

# An older run must not replace the site of a newer one.
concurrency:
  group: site

jobs:
  # This job runs third-party packages, so it cannot publish.
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true # a tool's module can require a later patch than go.mod
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: make site SITE=dist/site
      - uses: actions/upload-pages-artifact@v4
        with:
          path: dist/site

  publish:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - id: deploy
        uses: actions/deploy-pages@v4

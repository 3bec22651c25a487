# Publishes a tag. docs/contributing/releasing.md lists the variables and secrets.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
env:
  RELEASE_TAG: ${{ github.ref_name }}
  SOURCE_URL: ${{ github.server_url }}/${{ github.repository }}
  NPM_REGISTRY: ${{ vars.NPM_REGISTRY }}
  IMAGE_REPOSITORY: ${{ vars.OCI_REGISTRY }}/${{ vars.IMAGE_PATH }}
  CHART_REPOSITORY: ${{ vars.OCI_REGISTRY }}/${{ vars.CHART_PATH }}
jobs:
  test:
    uses: ./.github/workflows/linux.yml
    with:
      parts: all
  executable:
    strategy:
      matrix:
        include:
          - { name: kvorum-linux-x64, runner: ubuntu-24.04 }
          - { name: kvorum-linux-arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    env:
      NAME: ${{ matrix.name }}
      EXECUTABLE: dist/${{ matrix.name }}/kvorum
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
          # This Node.js becomes part of the file.
          check-latest: true
          package-manager-cache: false
      - run: npm run executable -- "$EXECUTABLE"
      - run: npm test -- --no-skips scripts/executable
      - run: |
          "$EXECUTABLE" --licenses >"dist/$NAME/licenses.txt"
          cp -r deploy examples/python/kvorum.py "dist/$NAME/"
          tar -czf "$NAME.tar.gz" --owner=0 --group=0 -C dist "$NAME"
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.name }}
          path: ${{ matrix.name }}.tar.gz
  # This job can write to the repository, so it runs none of its code.
  publish-executables:
    needs: [test, executable]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    environment: release
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          pattern: kvorum-linux-*
          merge-multiple: true
      - run: |
          sha256sum kvorum-*.tar.gz >SHA256SUMS
          gh release create "$RELEASE_TAG" --verify-tag --notes "See $SOURCE_URL/blob/$RELEASE_TAG/CHANGELOG.md" kvorum-*.tar.gz SHA256SUMS
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
  publish:
    needs: [test, executable]
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    environment: release
    permissions:
      contents: read
      # For the package's provenance, and for trusted publishing.
      id-token: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
          # Trusted publishing needs npm 11.5.1.
          check-latest: true
      - uses: azure/setup-helm@v5
      - uses: docker/setup-qemu-action@v4
      - uses: docker/setup-buildx-action@v4
      # Helm uses Docker's login.
      - uses: docker/login-action@v4
        with:
          registry: ${{ vars.OCI_REGISTRY }}
          username: ${{ vars.OCI_USER }}
          password: ${{ secrets.OCI_TOKEN }}
      # npm exchanges the job's identity for a short-lived token (trusted publishing).
      - run: npm run release -- --publish

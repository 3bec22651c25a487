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
  publish:
    needs: test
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

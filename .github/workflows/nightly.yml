name: nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  all:
    uses: ./.github/workflows/linux.yml
    with:
      parts: all
      # A part takes up to 50 seeds in a row.
      seed: ${{ github.run_number }}000
  audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      # With the development dependencies, because some of them are bundled into the package.
      - run: npm audit
      - run: npm audit --prefix scripts/reference
        if: ${{ !cancelled() }}
  seeds:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      # Each run takes the next thousand, above those of .ci/run.
      - run: npm run sim -- --seeds 1000 --base-seed "$((1000000000 + GITHUB_RUN_NUMBER * 1000))" --jobs "$(nproc)"

name: ci
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
# A pull request gets a fixed seed, here and in `linux`, so that it does not draw an old bug. Nightly runs draw new ones.
env:
  FC_SEED: ${{ github.event_name == 'pull_request' && '240104400' || '' }}
jobs:
  linux:
    uses: ./.github/workflows/linux.yml
    with:
      seed: ${{ github.event_name == 'pull_request' && '240104400' || '' }}
  short:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04-arm, macos-15]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: npm test
  windows:
    runs-on: windows-2025
    timeout-minutes: 30
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: npm test -- packages/client --skip .long. --skip .slow.
      - run: npm run platform-test windows
        if: ${{ !cancelled() }}

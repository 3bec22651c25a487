# `.ci/run`, for the other workflows: one job for each part of scripts/ci/parts.mjs, or for each of its shards.
name: linux
on:
  workflow_call:
    inputs:
      parts:
        type: string
        default: ""
      seed:
        description: for all random tests; by default it is derived from the code
        type: string
        default: ""
permissions:
  contents: read
jobs:
  plan:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      jobs: ${{ steps.matrix.outputs.jobs }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - id: matrix
        run: |
          jobs=$(bash .ci/run --matrix ${PARTS:+"$PARTS"})
          echo "jobs=$jobs" >>"$GITHUB_OUTPUT"
        env:
          PARTS: ${{ inputs.parts }}
  run:
    name: ${{ matrix.job }}
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        job: ${{ fromJSON(needs.plan.outputs.jobs) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      # The tests install Debian's packages as root, and make namespaces and overlay mounts.
      image: node:26-bookworm
      options: --privileged --init --shm-size 4g --volume /tmp
    steps:
      - uses: actions/checkout@v7
        with:
          # The upgrade tests build released commits.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          cache: false
      - uses: mamba-org/setup-micromamba@v3
      - run: git config --system safe.directory '*'
      - run: echo "$JOB" | xargs bash .ci/run ${SEED:+--seed "$SEED"}
        env:
          JOB: ${{ matrix.job }}
          SEED: ${{ inputs.seed }}

# For each change: the quick tests on Linux, macOS and Windows, and .ci/run. Each night: `make check`.
name: tests

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  quick:
    strategy:
      fail-fast: false
      matrix:
        system: [ubuntu-latest, macos-latest]
        python: ["3.11", "3.14", "3.15"]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # Some tests run earlier releases.
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version: ${{ matrix.python }}
      - run: make test PYTHON=python
        env:
          PIP_ONLY_BINARY: ":all:" # The install must need no compiler.
      - run: make test PYTHON=python ARGS=tests/systems

  linux:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    env:
      PYTHON: python
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version: "3.11"
      - if: github.event_name != 'schedule'
        run: .ci/run
      - if: github.event_name == 'schedule'
        run: |
          .ci/install
          sudo --preserve-env env "PATH=$PATH" make check # Some tests mount disks.

  windows:
    strategy:
      fail-fast: false
      matrix:
        python: ["3.11", "3.14", "3.15"]
    runs-on: windows-latest
    timeout-minutes: 60
    env:
      PYTHON: python # `py` would choose the newest Python of the machine.
      PIP_ONLY_BINARY: ":all:"
    defaults:
      run:
        shell: cmd
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version: ${{ matrix.python }}
      # .ci/windows has the same two commands.
      - run: .\make.cmd test
      - run: .\make.cmd test tests/systems tests/contracts -m "(process or slow or ci) and not campaign"

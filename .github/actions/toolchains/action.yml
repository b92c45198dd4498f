name: toolchains
description: Installs Java, Maven, Go and Python for the example programs and the JMS tests. Debian's versions are too old.
runs:
  using: composite
  steps:
    - uses: actions/setup-java@v6
      with:
        distribution: temurin
        java-version: 25
    - uses: stCarolas/setup-maven@v5
      with:
        maven-version: 3.10.3
    - uses: actions/setup-go@v7
      with:
        go-version-file: examples/go/go.mod
        cache: false
    - uses: actions/setup-python@v7
      with:
        python-version-file: .python-version

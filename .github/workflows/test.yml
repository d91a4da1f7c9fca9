# Runs lint, static analysis, the unit tests and the smoke set on real guests. This has never run on GitHub.
name: test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      # The labs create network namespaces, which needs root.
      - run: sudo env "PATH=$PATH" "JAVA_HOME=$JAVA_HOME" ./belay test
      - name: Make the logs readable
        if: failure()
        run: sudo chown -R "$USER" .
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: test-results
          path: |
            target/test-results
            **/target/surefire-reports

# docs/developer/workarounds.md lists what to check for an update, and the versions that this does not cover.
version: 2
updates:
  - package-ecosystem: maven
    directory: /
    schedule:
      interval: weekly
    groups:
      # These define what nodes send and store, so they need more than the default tests.
      cluster:
        patterns:
          - org.apache.pekko:*
          - org.apache.ratis:*
          - com.esotericsoftware:*
          - com.h2database:*
      libraries:
        update-types: [minor, patch]
    ignore:
      # Pekko's artifacts are built for one Scala minor version.
      - dependency-name: org.scala-lang:scala-library
        update-types: ["version-update:semver-major", "version-update:semver-minor"]
      # The project is fixed to JUnit 5.
      - dependency-name: org.junit:junit-bom
        update-types: ["version-update:semver-major"]
  - package-ecosystem: npm
    directory: /deployment/lint
    schedule:
      interval: weekly
    groups:
      lint:
        update-types: [minor, patch]
    # These must match pom.xml.
    ignore:
      - dependency-name: lit-html
      - dependency-name: uplot
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly
  - package-ecosystem: docker
    directory: /
    schedule:
      interval: weekly

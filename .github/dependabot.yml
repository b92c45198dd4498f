version: 2
updates:
  # The package bundles its libraries, so users get their fixes only with a release of Lockstep.
  - package-ecosystem: npm
    directory: /
    schedule:
      interval: weekly
    groups:
      compatible:
        update-types: [minor, patch]
    ignore:
      # OpenTelemetry's SDK accepts only versions of the API below 1.10.
      - { dependency-name: '@opentelemetry/api', versions: ['>=1.10'] }
      # Newer types would let the compiler accept calls that Node.js 26 lacks.
      - { dependency-name: '@types/node', versions: ['>=27'] }
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
  - package-ecosystem: docker
    directory: /deploy/container
    schedule:
      interval: monthly
    # The manual and the tests name the image's version of Node.js, so all three change together.
    ignore:
      - { dependency-name: node, update-types: ['version-update:semver-major'] }

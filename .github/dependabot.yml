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
    # Lockstep is built, tested and run on Node.js 20.19. These versions need Node.js 22, or depend on a package that does.
    ignore:
      - { dependency-name: rolldown-plugin-dts, versions: ['>=0.24'] }
      - { dependency-name: commander, versions: ['>=15'] }
      - { dependency-name: '@commander-js/extra-typings', versions: ['>=15'] }
      - { dependency-name: '@rocicorp/lock', versions: ['>=2'] }
      - { dependency-name: ldapts, versions: ['>=9'] }
      - { dependency-name: fast-check, versions: ['>=5'] }
      - { dependency-name: json-schema-to-typescript, versions: ['>=17'] }
      - { dependency-name: vitest, versions: ['>=5'] }
      - { dependency-name: kubernetes-models, versions: ['>=5'] }
      - { dependency-name: '@kubernetes-models/prometheus-operator', versions: ['>=5'] }
      # Newer types would let the compiler accept calls that Node.js 20 lacks.
      - { dependency-name: '@types/node', versions: ['>=21'] }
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

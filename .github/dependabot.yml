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
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
  - package-ecosystem: docker
    directory: /deploy/container
    schedule:
      interval: monthly

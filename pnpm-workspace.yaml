packages:
  - packages/*
  - test
  - scripts
  - examples/javascript

# A fresh clone installs by itself on the first `pnpm run …`.
verifyDepsBeforeRun: install

# Packages whose install scripts may run: none is needed. msgpackr's native part is an
# optional speed-up that ships prebuilt.
allowBuilds:
  msgpackr-extract: false

# Libraries that are held below their latest release, each with its reason.
catalog:
  # @opentelemetry/sdk-trace-node accepts only versions below 1.10.
  '@opentelemetry/api': ~1.9.1

# The tools of the repository's scripts. They are no devDependencies of the root, because npm installs those to build the package from git.
publicHoistPattern:
  - knip
  - oxfmt
  - oxlint
  - oxlint-tsgolint
  - typescript

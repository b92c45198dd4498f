name: Bug report
description: Lockstep, its client or an example does not do what the manual says.
body:
  - type: markdown
    attributes:
      value: Do not report a vulnerability here. Report it privately, as `SECURITY.md` describes.
  - type: textarea
    id: problem
    attributes:
      label: Problem
      description: What did you do, what did you expect, and what happened? Include the full text of any ERROR frame.
    validations:
      required: true
  - type: textarea
    id: versions
    attributes:
      label: Versions
      description: Give the output of `lockstep --version` and `node --version`, and name your client library.
    validations:
      required: true
  - type: textarea
    id: diagnostics
    attributes:
      label: Diagnostics
      description: >-
        Attach the diagnostics or logs of the master and the affected nodes (see `docs/operate/troubleshooting.md`).
        They contain names and addresses, so check them first. For a lost or duplicated message, add the output of
        `lockstep explain ID`.

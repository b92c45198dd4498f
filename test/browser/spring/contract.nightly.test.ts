/** Runs the pages of `examples/spring` through the events of the examples' contract. Arguments choose events by a part of their names. */
import { join } from 'node:path';

import t from 'tap';

import { playContract } from '../../clients/examples/contract.ts';
import { enterOwnNetwork } from '../../harness/packet-filter.ts';

enterOwnNetwork();

// The suite's runner limits the time of this file.
t.setTimeout(0);
playContract(t, [
  {
    name: "Spring's relay",
    folder: 'spring',
    file: (role) => `src/main/resources/static/${role}.js`,
    command: (file) => [process.execPath, join(import.meta.dirname, 'page-worker.ts'), file],
    // One for the page, and the relay's own.
    connections: 2,
    longJob: "if (message.body === 'long') await new Promise((resolve) => setTimeout(resolve, 60_000));",
  },
]);

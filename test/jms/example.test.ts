/** Runs `examples/jms` through the events of the examples' contract. Arguments choose events by a part of their names. */
import t from 'tap';

import { isShortRun } from '@lockstep/testkit';

import { playContract } from '../clients/examples/contract.ts';
import { enterOwnNetwork } from '../harness/packet-filter.ts';
import { springJms } from './example.ts';

enterOwnNetwork();

// The suite's runner limits the time of this file.
t.setTimeout(0);
// Each event compiles and starts the application, so a short run has only one.
const chosen = process.argv.slice(2);
playContract(t, [springJms], isShortRun && chosen.length === 0 ? ['eight threads'] : chosen);

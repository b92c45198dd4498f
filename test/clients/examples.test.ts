/** Runs the example programs through the events of their contract. Arguments choose events by a part of their names. */
import t from 'tap';

import { enterOwnNetwork } from '../harness/packet-filter.ts';
import { playContract } from './examples/contract.ts';
import { libraries } from './examples/libraries.ts';

enterOwnNetwork();

// The suite's runner limits the time of this file.
t.setTimeout(0);
t.jobs = 2;
playContract(t, libraries);

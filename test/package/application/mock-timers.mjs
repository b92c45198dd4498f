import { mock } from 'node:test';

import * as lockstep from 'lockstep';
import * as client from 'lockstep/client';

import { useEverything } from './use-everything.js';

mock.timers.enable();
console.log((await useEverything(lockstep, client)).status);

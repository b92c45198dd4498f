import * as lockstep from 'lockstep';
import * as client from 'lockstep/client';

import { useEverything } from './use-everything.js';

void useEverything(lockstep, client, { log: { pretty: true } }).then(({ page }) => console.log(page));

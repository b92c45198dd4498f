/** `pnpm run manifests`: writes the alert rules and the time for a stop into the files of `deploy`, and `deploy/kubernetes` from the Helm chart. */
import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { alertRules, plainManifests } from './helm.ts';
import { root } from './manifests.ts';
import { filesWithStopTime } from './stop-times.ts';

copyFileSync(alertRules.source, alertRules.copy);
for (const [path, text] of filesWithStopTime()) writeFileSync(path, text);
for (const [name, text] of Object.entries(plainManifests())) writeFileSync(join(root, 'deploy/kubernetes', name), text);

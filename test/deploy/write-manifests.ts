/** `pnpm run manifests`: writes `deploy/kubernetes` from the Helm chart. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { plainManifests } from './helm.ts';
import { root } from './manifests.ts';

for (const [name, text] of Object.entries(plainManifests())) writeFileSync(join(root, 'deploy/kubernetes', name), text);

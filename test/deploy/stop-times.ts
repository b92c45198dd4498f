import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { stopMsMax } from '@lockstep/platform/program';

import { root } from './manifests.ts';

/** A node ends by itself before it is killed, even if it starts to stop a little late. */
const stopSeconds = Math.ceil(stopMsMax / 1000) + 2;

/** Each pattern finds the seconds after which a node is killed. */
const places: Readonly<Record<string, RegExp>> = {
  'deploy/helm/lockstep/templates/nodes.yaml': /(?<=\$stopSeconds := )\d+/,
  'deploy/container/compose.yaml': /(?<=stop_grace_period: )\d+/,
  'deploy/systemd/lockstep@.service': /(?<=TimeoutStopSec=)\d+/,
  'docs/start/containers.md': /(?<=--stop-timeout )\d+/,
};

/** Returns these files by their paths, with the time that a stop can take. @throws Error if one has no such time */
export function filesWithStopTime(): readonly (readonly [path: string, text: string])[] {
  return Object.entries(places).map(([name, pattern]) => {
    const path = join(root, name);
    const text = readFileSync(path, 'utf8');
    if (!pattern.test(text)) throw new Error(`${name} does not match ${pattern}`);
    return [path, text.replace(pattern, String(stopSeconds))];
  });
}

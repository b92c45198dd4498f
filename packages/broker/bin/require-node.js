// @ts-check
// Ends the process on a Node.js that is too old. Import it first, and use nothing here that an old Node.js lacks.
import { readFileSync } from 'node:fs';

/** @type {{ engines: { node: string } }} */
const { engines } = JSON.parse(readFileSync(new URL('../../../package.json', import.meta.url), 'utf8'));
const needed = engines.node.slice('>='.length);
const [majorMin = 0, minorMin = 0] = needed.split('.').map(Number);
const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);

if (major < majorMin || (major === majorMin && minor < minorMin)) {
  console.error(`lockstep: this is Node.js ${process.versions.node}: install Node.js ${needed} or newer`);
  process.exit(1);
}

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

interface Manifest {
  readonly name: string;
  readonly exports?: Readonly<Record<string, string>>;
}

/**
 * Returns the source file of each entry of the internal packages, by the name that imports it, as `@lockstep/kernel`. Bundlers need
 * it when npm has installed the repository: npm does not link workspace packages of pnpm.
 */
export function packageSources(root: string): Readonly<Record<string, string>> {
  const sources: Record<string, string> = {};
  for (const folder of readdirSync(join(root, 'packages'))) {
    const path = join(root, 'packages', folder);
    const { name, exports = {} } = JSON.parse(readFileSync(join(path, 'package.json'), 'utf8')) as Manifest;
    for (const [subpath, source] of Object.entries(exports)) sources[name + subpath.slice(1)] = join(path, source);
  }
  return sources;
}

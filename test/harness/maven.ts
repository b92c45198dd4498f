import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Throws unless `product`, a path in the Maven project, is newer than the project's sources. `name` is the argument with
 * which `.ci/examples` builds it.
 */
export function checkMavenBuild(project: string, product: string, name: string): void {
  // Maven's builds are reproducible, so the modification time of a jar is a fixed date.
  const builtMs = statSync(join(project, product), { throwIfNoEntry: false })?.ctimeMs ?? 0;
  const sources = readdirSync(join(project, 'src'), { recursive: true, encoding: 'utf8' });
  const files = ['pom.xml', ...sources.map((source) => join('src', source))];
  if (files.some((file) => statSync(join(project, file)).mtimeMs > builtMs))
    throw new Error(
      `${join(project, product)} is missing, or older than its sources: run \`bash .ci/examples ${name}\``,
    );
}

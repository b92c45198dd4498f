/** Compares the package graph of `docs/internals/architecture.md` with the manifests and the TypeScript configurations. */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import t from 'tap';

const root = join(import.meta.dirname, '../..');

/** `node`, and the packages that it is assembled from. */
const ofNode = ['kernel', 'core', 'client', 'stomp-server', 'raft-log', 'federation', 'api', 'node'];

/** The internal packages that each package may import. */
const graph: Readonly<Record<string, readonly string[]>> = {
  kernel: [],
  testkit: ['kernel'],
  core: ['kernel'],
  'stomp-server': ['kernel', 'core'],
  'openwire-server': ['kernel', 'core', 'stomp-server'],
  // Only the codec.
  client: ['stomp-server'],
  'raft-log': ['kernel'],
  federation: ['kernel', 'core', 'client', 'stomp-server'],
  api: ['kernel', 'core'],
  node: ['kernel', 'core', 'client', 'stomp-server', 'openwire-server', 'raft-log', 'federation', 'api'],
  platform: ofNode,
  // Users and permissions know no wire protocol.
  security: ['kernel', 'core', 'api', 'node'],
  config: [...ofNode, 'platform', 'security'],
  admin: [...ofNode, 'platform', 'security', 'config'],
  server: [...ofNode, 'platform', 'security', 'config', 'admin'],
  convert: [...ofNode, 'platform', 'security', 'config'],
  cli: [...ofNode, 'platform', 'security', 'config', 'admin', 'server', 'convert'],
  // Only a script, which finds the bundle or the sources of `cli`.
  broker: [],
  // Only the types of the admin API, because the console runs in a browser.
  console: ['kernel', 'admin'],
};

/** Additional entry points of packages. */
const subpaths: Readonly<Record<string, readonly string[]>> = {
  client: ['./connection', './sockets', './testing'],
  'stomp-server': ['./codec', './relay'],
  core: ['./trials'],
  'raft-log': ['./offline', './trials'],
  api: ['./schemas'],
  platform: ['./program', './testing'],
  config: ['./yaml'],
  admin: ['./server', './types', './testing'],
  cli: ['./offline', './testing'],
};

/** No package imports these. */
const programs = ['cli', 'broker', 'console'];

/** Projects in which neither `setTimeout` nor `Buffer` nor `process` may compile. */
const pureProjects = ['kernel/src', 'core/src', 'raft-log/src/node', 'federation/src'];

interface Manifest {
  readonly name: string;
  readonly private: boolean;
  readonly exports: Readonly<Record<string, unknown>>;
  readonly dependencies?: Readonly<Record<string, string>>;
}

interface Project {
  readonly compilerOptions?: { readonly types?: readonly string[]; readonly lib?: readonly string[] };
  readonly references?: readonly { readonly path: string }[];
}

function read<T>(path: string): T {
  return JSON.parse(readFileSync(join(root, path), 'utf8')) as T;
}

t.test('every package is in the graph, and the graph has no cycle', (t) => {
  t.same(new Set(readdirSync(join(root, 'packages'))), new Set(Object.keys(graph)));
  const settled = new Set<string>();
  for (let rounds = Object.keys(graph).length; rounds > 0; rounds -= 1) {
    for (const [name, imports] of Object.entries(graph)) {
      if (imports.every((other) => settled.has(other))) settled.add(name);
    }
  }
  t.equal(settled.size, Object.keys(graph).length);
  t.end();
});

for (const [name, allowed] of Object.entries(graph)) {
  t.test(
    `the package ${name} imports ${allowed.length === 0 ? 'no internal package' : `only ${allowed.join(', ')}`}`,
    (t) => {
      const manifest = read<Manifest>(`packages/${name}/package.json`);
      const ours = Object.keys(manifest.dependencies ?? {}).filter((other) => other.startsWith('@lockstep/'));
      t.same(
        ours.filter((other) => !allowed.includes(other.slice('@lockstep/'.length))),
        [],
        'dependencies',
      );
      const shown = [...(programs.includes(name) ? [] : ['.']), ...(subpaths[name] ?? [])];
      t.same(Object.keys(manifest.exports), shown, 'entry points');
      const projects = [`packages/${name}/src`, `packages/${name}/src/node`].filter((path) =>
        existsSync(join(root, path, 'tsconfig.json')),
      );
      for (const project of projects) {
        const { references = [] } = read<Project>(`${project}/tsconfig.json`);
        const referenced = references
          .map(({ path }) => relative(join(root, 'packages'), resolve(root, project, path)).split('/')[0] ?? '')
          .filter((other) => other !== name && !allowed.includes(other));
        t.same(referenced, [], `references of ${project}`);
      }
      t.end();
    },
  );
}

t.test('pure projects compile without the types of Node.js and the DOM', (t) => {
  const base = read<Project>('tsconfig.base.json');
  for (const project of pureProjects) {
    const { compilerOptions = {} } = read<Project>(`packages/${project}/tsconfig.json`);
    t.same(compilerOptions.types ?? base.compilerOptions?.types, [], `types of ${project}`);
    t.same(compilerOptions.lib ?? base.compilerOptions?.lib, ['esnext'], `lib of ${project}`);
  }
  t.end();
});

t.test('tsconfig.json in the root folder references every project', (t) => {
  const { references = [] } = read<Project>('tsconfig.json');
  const built = new Set(references.map(({ path }) => path));
  const listIn = (path: string): string[] => readdirSync(join(root, path)).map((name) => `${path}/${name}`);
  // A search of `node_modules` would follow the links between the packages.
  const missing = listIn('packages')
    .flatMap(listIn)
    .filter((path) => basename(path) !== 'node_modules' && statSync(join(root, path)).isDirectory())
    .flatMap((path) =>
      readdirSync(join(root, path), { recursive: true, encoding: 'utf8' }).map((name) => join(path, name)),
    )
    .filter((path) => basename(path) === 'tsconfig.json')
    .map((path) => dirname(path))
    .filter((path) => !built.has(path));
  t.same(missing, []);
  t.end();
});

/** The compiler must refuse, in code for browsers, the parts of the standard library that only Node.js is sure to have. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';

const root = join(import.meta.dirname, '../..');
const compiler = join(root, 'node_modules/typescript/bin/tsc');

const allowed = 'Object.hasOwn([], [1].at(-1) ?? 0);';
const refused = [
  'Promise.withResolvers();',
  'new Map().getOrInsert(1, 1);',
  'new Uint8Array().toHex();',
  'new Set().union(new Set());',
  'Map.groupBy([1], String);',
  'void Array.fromAsync([]);',
  '[1].values().map(String);',
];

/** Each project, and some of the sources that it must check. */
const projects = {
  'tsconfig.browser.json': [
    'packages/client/src/browser-jobs.ts',
    'packages/stomp-server/src/codec/frame-parser.ts',
    'packages/stomp-server/src/connection/heart-beats.ts',
    'packages/kernel/src/index.ts',
  ],
  'packages/console/src/tsconfig.json': ['packages/console/src/body-forms.ts'],
};

for (const [project, sources] of Object.entries(projects)) {
  t.test(`${project} refuses what browsers may lack`, async (t) => {
    const lines = [allowed, ...refused];
    const folder = t.testdir({
      'probe.ts': `${lines.join('\n')}\n`,
      'tsconfig.json': JSON.stringify({
        extends: join(root, project),
        compilerOptions: {
          rootDir: root,
          noEmit: true,
          composite: false,
          incremental: false,
          tsBuildInfoFile: null,
          typeRoots: [join(root, 'node_modules/@types')],
        },
        files: ['probe.ts'],
      }),
    });
    const args = ['-u', 'NODE_OPTIONS', process.execPath, compiler, '--listFiles', '--pretty', 'false'];
    const { stdout } = spawnSync('env', args, { cwd: folder, encoding: 'utf8' });
    const reported = Array.from(stdout.matchAll(/^probe\.ts\((\d+),/gm), ([, line]) => lines[Number(line) - 1]);
    t.same(reported, refused);
    for (const source of sources) t.ok(stdout.includes(join(root, source)), `${source} is checked`);
  });
}

t.test('the build has both projects', async (t) => {
  const solution = readFileSync(join(root, 'tsconfig.json'), 'utf8');
  for (const path of ['tsconfig.browser.json', 'packages/console/src']) t.match(solution, `"path": "${path}"`);
});

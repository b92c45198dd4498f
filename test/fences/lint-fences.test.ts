/**
 * Tests the restrictions in `.oxlintrc.json`. The linter checks small files that each break one rule, and files with the same code in
 * folders where it is allowed.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import t from 'tap';

const root = join(import.meta.dirname, '../..');

interface Case {
  readonly file: string;
  readonly code: string;
  /** The rules that report the file, sorted and with commas between them; null if the code is allowed. */
  readonly rule: string | null;
}

const globals = 'eslint(no-restricted-globals)';
const properties = 'eslint(no-restricted-properties)';
const modules = 'import(no-nodejs-modules)';
const imports = 'eslint(no-restricted-imports)';
const deepImports = 'lockstep(no-deep-imports)';
const packageFiles = 'lockstep(no-package-files)';
const testImports = 'lockstep(no-test-imports)';
const fastCheck = 'lockstep(no-fast-check)';

/** Code that depends on the clock, chance, the network or the system, with the rule that forbids it. */
const outside: readonly (readonly [string, string, string])[] = [
  ['date-now', 'export const x: number = Date.now();', globals],
  ['new-date', 'export const x: object = new Date();', globals],
  ['global-date', 'export const x: number = globalThis.Date.now();', globals],
  ['performance', 'export const x: number = performance.now();', globals],
  ['set-timeout', 'setTimeout(() => {}, 1);', globals],
  ['global-set-timeout', 'globalThis.setTimeout(() => {}, 1);', globals],
  ['set-interval', 'setInterval(() => {}, 1);', globals],
  ['crypto', 'export const x: string = crypto.randomUUID();', globals],
  ['fetch', "export const x: unknown = await fetch('http://localhost');", globals],
  ['math-random', 'export const x: number = Math.random();', properties],
  ['net', "import { connect } from 'node:net';\nexport const x: unknown = connect;", modules],
  ['tls', "import { connect } from 'node:tls';\nexport const x: unknown = connect;", modules],
  ['http', "import { get } from 'node:http';\nexport const x: unknown = get;", modules],
  ['timers', "import { setTimeout as x } from 'node:timers/promises';\nexport { x };", modules],
  ['node-crypto', "import { randomBytes } from 'node:crypto';\nexport const x: unknown = randomBytes;", modules],
  ['os', "import { hostname } from 'node:os';\nexport const x: unknown = hostname;", modules],
  ['child-process', "import { spawn } from 'node:child_process';\nexport const x: unknown = spawn;", modules],
  ['worker', "import { Worker } from 'node:worker_threads';\nexport const x: unknown = Worker;", modules],
  ['perf-hooks', "import { performance as x } from 'node:perf_hooks';\nexport { x };", modules],
  ['dynamic-import', "export const x: unknown = await import('node:net');", modules],
  ['destructured', 'const { random } = Math;\nexport const x: number = random();', properties],
  ['re-export', "export { connect } from 'node:net';", modules],
];

/** Code that is allowed in tests, and forbidden in shipped code. */
const shippedOnly: readonly (readonly [string, string, string])[] = [
  ['set-immediate', 'setImmediate(() => {});', globals],
  ['microtask', 'queueMicrotask(() => {});', globals],
  ['process', 'export const x: number = process.pid;', globals],
  ['fs', "import { readFileSync } from 'node:fs';\nexport const x: unknown = readFileSync;", modules],
  ['path', "import { join } from 'node:path';\nexport const x: unknown = join;", modules],
];

const named = (name: string): string => `import { x } from '${name}';\nexport const y: unknown = x;`;

const shippedFolders = [
  'packages/kernel/src',
  'packages/client/src',
  'packages/core/src',
  'packages/stomp-server/src',
  'packages/openwire-server/src',
  'packages/raft-log/src/node',
  'packages/raft-log/src/driver',
  'packages/federation/src',
  'packages/api/src',
  'packages/security/src',
  'packages/config/src',
  'packages/admin/src',
  'packages/server/src/logging',
];

function listOutsideCases(): readonly Case[] {
  const cases: Case[] = [];
  for (const [name, code, rule] of [...outside, ...shippedOnly]) {
    for (const folder of shippedFolders) cases.push({ file: `${folder}/${name}.ts`, code, rule });
    for (const folder of [
      'packages/client/src/runtime',
      'packages/platform/src',
      'packages/server/src/instance',
      'packages/cli/src',
      'packages/stomp-server/bench',
      'scripts',
    ]) {
      cases.push({ file: `${folder}/${name}.ts`, code, rule: null });
    }
    const isTimer = /timeout|interval|timers/.test(name);
    for (const file of [`test/cluster/${name}.ts`, `packages/cli/test/${name}.ts`, `scripts/${name}.test.ts`])
      cases.push({ file, code, rule: isTimer ? rule : null });
  }
  const limit = 'export const x: unknown = AbortSignal.timeout(1);';
  cases.push({ file: 'test/cluster/time-limit.ts', code: limit, rule: properties });
  for (const [name, code, rule] of outside) {
    for (const folder of ['packages/core/test', 'packages/testkit/src', 'packages/testkit/test', 'test/simulation']) {
      cases.push({ file: `${folder}/${name}.ts`, code, rule });
    }
  }
  const turn = 'setImmediate(() => {});';
  for (const folder of ['packages/core/test', 'packages/testkit/src'])
    cases.push({ file: `${folder}/turn.ts`, code: turn, rule: null });
  const scenario = "import { readFileSync } from 'node:fs';\nexport const x: unknown = readFileSync;";
  cases.push({ file: 'packages/core/test/scenario.ts', code: scenario, rule: null });
  cases.push({ file: 'packages/testkit/src/scenario.ts', code: scenario, rule: modules });
  const zlib = "import { crc32 } from 'node:zlib';\nexport const x: unknown = crc32;";
  cases.push({ file: 'packages/raft-log/src/driver/zlib.ts', code: zlib, rule: null });
  return cases;
}

const graphCases: readonly Case[] = [
  { file: 'packages/core/src/index-of.ts', code: named('@lockstep/kernel'), rule: null },
  { file: 'packages/core/src/deep.ts', code: named('@lockstep/kernel/src/ids.ts'), rule: deepImports },
  {
    file: 'packages/core/src/deep-type.ts',
    code: "export type { x } from '@lockstep/kernel/clock';",
    rule: deepImports,
  },
  { file: 'packages/core/src/relative.ts', code: named('../../kernel/src/ids.ts'), rule: packageFiles },
  { file: 'packages/server/src/instance/relative.ts', code: named('../../../core/src/ids.ts'), rule: packageFiles },
  { file: 'packages/platform/src/relative.ts', code: named('../../core/src/ids.ts'), rule: packageFiles },
  { file: 'packages/core/src/own.ts', code: named('../queue/ids.ts'), rule: null },
  { file: 'packages/core/src/testkit.ts', code: named('@lockstep/testkit'), rule: testImports },
  { file: 'packages/federation/src/testkit.ts', code: named('@lockstep/testkit'), rule: testImports },
  { file: 'packages/cli/src/testkit.ts', code: named('@lockstep/testkit'), rule: testImports },
  { file: 'packages/core/src/tap.ts', code: named('tap'), rule: testImports },
  { file: 'packages/core/src/fast-check.ts', code: named('fast-check'), rule: fastCheck },
  { file: 'packages/core/test/fast-check.ts', code: named('fast-check'), rule: fastCheck },
  { file: 'packages/cli/test/fast-check.ts', code: named('fast-check'), rule: fastCheck },
  { file: 'test/fuzz/fast-check.ts', code: named('fast-check'), rule: fastCheck },
  { file: 'packages/testkit/src/properties.ts', code: named('fast-check'), rule: null },
  { file: 'packages/core/test/testkit.ts', code: named('@lockstep/testkit'), rule: null },
  { file: 'packages/core/test/own.ts', code: named('../src/ids.ts'), rule: null },
  { file: 'packages/core/test/deep/own.ts', code: named('../../src/ids.ts'), rule: null },
  { file: 'packages/core/test/relative.ts', code: named('../../kernel/src/ids.ts'), rule: packageFiles },
  { file: 'packages/core/test/deep.ts', code: named('@lockstep/kernel/ids'), rule: deepImports },
  { file: 'packages/testkit/src/deep.ts', code: named('@lockstep/kernel/ids'), rule: deepImports },
  { file: 'packages/server/src/codec.ts', code: named('@lockstep/stomp-server/codec'), rule: null },
  { file: 'packages/server/src/codec-deep.ts', code: named('@lockstep/stomp-server/codec/frame'), rule: deepImports },
  { file: 'packages/server/src/server.ts', code: named('@lockstep/stomp-server'), rule: null },
  { file: 'packages/server/src/commands.ts', code: named('../../cli/src/main.ts'), rule: packageFiles },
  { file: 'packages/server/src/fake.ts', code: named('@lockstep/admin/testing'), rule: testImports },
  { file: 'packages/server/src/trials.ts', code: named('@lockstep/core/trials'), rule: testImports },
  { file: 'packages/server/src/late.ts', code: "await import('tap');\nexport {};", rule: testImports },
  { file: 'packages/core/src/edge/other-side.ts', code: named('../master/mastership.ts'), rule: imports },
  { file: 'packages/core/src/master/other-side.ts', code: named('../edge/edge.ts'), rule: imports },
  { file: 'packages/server/test/fake.ts', code: named('@lockstep/admin/testing'), rule: null },
  { file: 'packages/node/src/client.ts', code: named('@lockstep/client/connection'), rule: null },
  { file: 'packages/node/src/client-deep.ts', code: named('@lockstep/client/connection/streams'), rule: deepImports },
  { file: 'packages/client/src/codec.ts', code: named('@lockstep/stomp-server/codec'), rule: null },
  { file: 'packages/client/src/server.ts', code: named('@lockstep/stomp-server'), rule: imports },
  { file: 'packages/client/src/kernel.ts', code: named('@lockstep/kernel'), rule: imports },
  { file: 'packages/federation/src/codec.ts', code: named('@lockstep/stomp-server/codec'), rule: null },
  { file: 'packages/federation/src/relay.ts', code: named('@lockstep/stomp-server/relay'), rule: null },
  { file: 'packages/federation/src/server.ts', code: named('@lockstep/stomp-server'), rule: imports },
  { file: 'packages/federation/src/connection.ts', code: named('@lockstep/client/connection'), rule: null },
  { file: 'packages/federation/src/client.ts', code: named('@lockstep/client'), rule: imports },
  { file: 'packages/federation/src/sockets.ts', code: named('@lockstep/client/sockets'), rule: imports },
  { file: 'packages/federation/src/deep.ts', code: named('@lockstep/core/queue'), rule: deepImports },
  { file: 'packages/federation/src/relative.ts', code: named('../../core/src/ids.ts'), rule: packageFiles },
  { file: 'packages/console/src/admin-type.ts', code: "export type { x } from '@lockstep/admin/types';", rule: null },
  { file: 'packages/console/src/admin-value.ts', code: named('@lockstep/admin'), rule: imports },
  { file: 'packages/console/src/kernel.ts', code: named('@lockstep/kernel'), rule: null },
  { file: 'packages/console/src/relative.ts', code: named('../../admin/src/ids.ts'), rule: packageFiles },
  { file: 'scripts/simulation.ts', code: named('@lockstep/test/simulation'), rule: null },
  { file: 'scripts/bench.ts', code: named('@lockstep/test/harness'), rule: null },
  { file: 'scripts/codec.ts', code: named('@lockstep/stomp-server/codec'), rule: null },
  { file: 'scripts/deep.ts', code: named('@lockstep/test/cluster'), rule: deepImports },
  { file: 'test/cluster/deep.ts', code: named('@lockstep/core/queue'), rule: deepImports },
  { file: 'test/cluster/relative.ts', code: named('../../packages/core/src/ids.ts'), rule: packageFiles },
  { file: 'test/cluster/testkit.ts', code: named('@lockstep/testkit'), rule: null },
];

/** Places that have further restrictions of their own, which must not replace those of all shipped code. */
const restrictedFiles = [
  'packages/core/src/edge/fenced.ts',
  'packages/core/src/master/fenced.ts',
  'packages/federation/src/fenced.ts',
  'packages/stomp-server/src/session/send/duplicate-id.ts',
  'packages/raft-log/src/driver/peers/handshake.ts',
];

const forbiddenEverywhere = ['@lockstep/kernel/ids', '../../kernel/src/ids.ts', 'tap', 'fast-check'];

const restrictedCases: readonly Case[] = restrictedFiles.map((file) => ({
  file,
  code: forbiddenEverywhere.map((name) => `export * from '${name}';`).join('\n'),
  rule: [deepImports, fastCheck, packageFiles, testImports].join(', '),
}));

const promise = 'declare function work(): Promise<void>;\n';
const longFunction = `export function long(): void {\n${'  void 0;\n'.repeat(71)}}\n`;

const styleCases: readonly Case[] = [
  {
    file: 'packages/core/src/upper-number.ts',
    code: 'export const WAIT_MS = 60 * 1000;',
    rule: 'lockstep(camel-case-numbers)',
  },
  { file: 'packages/core/src/camel-number.ts', code: 'export const waitMs = 60 * 1000;', rule: null },
  {
    file: 'packages/core/src/cycle-a.ts',
    code: "import { b } from './cycle-b.ts';\nexport const a: unknown = b;",
    rule: 'import(no-cycle)',
  },
  {
    file: 'packages/core/src/cycle-b.ts',
    code: "import { a } from './cycle-a.ts';\nexport const b: unknown = a;",
    rule: 'import(no-cycle)',
  },
  {
    file: 'packages/core/src/type-cycle-a.ts',
    code: "import type { B } from './type-cycle-b.ts';\nexport type A = readonly B[];",
    rule: 'import(no-cycle)',
  },
  {
    file: 'packages/core/src/type-cycle-b.ts',
    code: "import type { A } from './type-cycle-a.ts';\nexport type B = readonly A[];",
    rule: 'import(no-cycle)',
  },
  { file: 'packages/core/src/default.ts', code: 'export default 1;', rule: 'import(no-default-export)' },
  { file: 'packages/core/src/camelCase.ts', code: 'export const x: number = 1;', rule: 'unicorn(filename-case)' },
  { file: 'packages/core/src/long.ts', code: longFunction, rule: 'eslint(max-lines-per-function)' },
  { file: 'packages/core/test/long.ts', code: longFunction, rule: null },
  { file: 'packages/core/src/console.ts', code: "console.log('x');", rule: 'eslint(no-console)' },
  { file: 'packages/cli/src/bare.ts', code: named('fs'), rule: 'unicorn(prefer-node-protocol)' },
  { file: 'packages/core/src/any.ts', code: 'export const x: any = 1;', rule: 'typescript(no-explicit-any)' },
  { file: 'packages/core/src/floating.ts', code: `${promise}work();`, rule: 'typescript(no-floating-promises)' },
  { file: 'packages/core/src/voided.ts', code: `${promise}void work();`, rule: null },
  {
    file: 'packages/core/src/misused.ts',
    code: `${promise}export const x: number = work() ? 1 : 2;`,
    rule: 'typescript(no-misused-promises)',
  },
  {
    file: 'packages/core/src/switch.ts',
    code: "export function f(x: 'a' | 'b'): number {\n  switch (x) {\n    case 'a':\n      return 1;\n  }\n  return 2;\n}",
    rule: 'typescript(switch-exhaustiveness-check)',
  },
];

const literals = 'lockstep(no-destination-literals)';

/** Expressions that spell out a part of a destination's name. */
const spelledNames: readonly string[] = [
  "'/queue/'",
  "'/topic/prices'",
  "'/topic/ '",
  "'/dsub/@paris /queue/a'",
  "'a,/temp-queue/b'",
  "'/temp-'",
  "'/amq/queue/'",
  "'/exchange/amq.topic/'",
  "'VirtualTopic.'",
  "'Consumer.*.'",
  "'DLQ.'",
  "'ActiveMQ.Advisory.Queue'",
  "'queue://'",
  '`/reply-queue/${String(1)}`',
  '`Send it to /queue/${String(1)} instead.`',
  String.raw`/^\/retained\//`,
  String.raw`/^\/(?:queue|dsub)\/./`,
  String.raw`/^\/(?:remote-)?temp-(queue|topic)\//`,
  String.raw`/\.VirtualTopic\./`,
];

/** Sentences with examples, and texts that only resemble a name. */
const otherTexts: readonly string[] = [
  "'must be a queue, such as /queue/orders'",
  "'/queue/NAME or /topic/NAME'",
  '`${String(1)}: dead letters go to /queue/DLQ.NAME`',
  "'./client/send.ts'",
  "'api/v1/queues/orders'",
  "'queue'",
  '/^(?:queue|topic)$/',
];

const nameCases: readonly Case[] = [
  ...spelledNames.flatMap((expression, i) => {
    const code = `export const x: unknown = ${expression};`;
    return [
      { file: `packages/core/src/name-${i}.ts`, code, rule: literals },
      { file: `packages/kernel/src/name-${i}.ts`, code, rule: literals },
      { file: `packages/console/src/name-${i}.ts`, code, rule: literals },
      { file: `packages/kernel/src/names/name-${i}.ts`, code, rule: null },
      { file: `packages/core/test/name-${i}.ts`, code, rule: null },
    ];
  }),
  ...otherTexts.map((text, i) => ({
    file: `packages/core/src/text-${i}.ts`,
    code: `export const x: unknown = ${text};`,
    rule: null,
  })),
  { file: 'packages/console/src/attribute.tsx', code: 'export const x: unknown = <a id="/dsub/" />;', rule: literals },
];

const empty = 'lockstep(no-empty-patterns)';

const patternCases: readonly Case[] = (
  [
    ['t.match(1, [])', empty],
    ['t.has(1, { damages: [] })', empty],
    ['t.match(1, [{ left: {} }])', empty],
    ['t.throws(1, { lines: t ? [] : [1] })', empty],
    ['t.match([], { damages: { length: 0 } })', null],
    ['t.same(1, [])', null],
  ] as const
).map(([call, rule], i) => ({
  file: `packages/core/test/pattern-${i}.ts`,
  code: `declare const t: Record<string, (...given: unknown[]) => void>;\n${call};`,
  rule,
}));

const unawaited = 'lockstep(await-properties)';
const propertyDeclarations = `declare const fc: { assert(property: unknown): Promise<void> };
export declare const t: { doesNotThrow(run: () => unknown): void };`;
const propertyFolders = ['packages/core/test', 'packages/server/test', 'test/simulation', 'test/fuzz', 'scripts/fuzz'];

const propertyCases: readonly Case[] = (
  [
    ['await fc.assert(1)', null],
    ['fc.assert(1)', `${unawaited}, typescript(no-floating-promises)`],
    ['void fc.assert(1)', unawaited],
    ['t.doesNotThrow(() => fc.assert(1))', unawaited],
    ['export const result = fc.assert(1)', unawaited],
    ['await fc.assert(1).catch(() => {})', unawaited],
    ['export const check = fc.assert', unawaited],
  ] as const
).flatMap(([statement, rule], i) =>
  propertyFolders.map((folder) => ({
    file: `${folder}/property-${i}.ts`,
    code: `${propertyDeclarations}\n${statement};`,
    rule,
  })),
);

interface Diagnostic {
  readonly code: string;
  readonly filename: string;
}

function lint(cases: readonly Case[]): ReadonlyMap<string, readonly string[]> {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'lockstep-fences-')));
  try {
    for (const file of ['.oxlintrc.json', 'scripts/lint/plugin.js']) cpSync(join(root, file), join(folder, file));
    const compilerOptions = {
      strict: true,
      module: 'nodenext',
      target: 'esnext',
      noEmit: true,
      allowImportingTsExtensions: true,
    };
    writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
    writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
    for (const { file, code } of cases) {
      mkdirSync(join(folder, dirname(file)), { recursive: true });
      writeFileSync(join(folder, file), `${code}\n`);
    }
    const require = createRequire(join(root, 'package.json'));
    const program = join(dirname(require.resolve('oxlint/package.json')), 'bin/oxlint');
    // tap adds its own loader to the environment of every child process. The linter cannot start with it.
    const run = spawnSync('env', ['-u', 'NODE_OPTIONS', process.execPath, program, '--format=json'], {
      cwd: folder,
      encoding: 'utf8',
      maxBuffer: 1 << 26,
      env: { ...process.env, PATH: `${join(root, 'node_modules/.bin')}:${process.env['PATH'] ?? ''}` },
    });
    const { diagnostics } = JSON.parse(run.stdout) as { diagnostics: readonly Diagnostic[] };
    const found = new Map<string, string[]>();
    for (const { code, filename } of diagnostics) {
      const rules = found.getOrInsert(filename, []);
      if (!rules.includes(code)) rules.push(code);
    }
    return found;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

const cases = [
  ...listOutsideCases(),
  ...graphCases,
  ...restrictedCases,
  ...styleCases,
  ...nameCases,
  ...patternCases,
  ...propertyCases,
];
const found = lint(cases);

// One assertion per file name covers the same code in all folders.
const names = new Set(cases.map(({ file }) => basename(file)));
for (const name of names) {
  const here = cases.filter(({ file }) => basename(file) === name);
  const expected = here.map(({ file, rule }) => `${file}: ${rule ?? 'allowed'}`);
  const actual = here.map(({ file }) => `${file}: ${found.get(file)?.toSorted().join(', ') ?? 'allowed'}`);
  t.same(
    actual,
    expected,
    `the linter’s verdict on ${name}: ${[...new Set(here.map(({ rule }) => rule ?? 'allowed'))].join(', ')}`,
  );
}

import { ConfigError, environmentName, loadConfig, settings } from '@lockstep/config';
import { parseYamlFile } from '@lockstep/config/yaml';
import { generatedTarget } from '../fuzz-target.ts';
import type { FuzzTarget, Outcomes } from '../fuzz-target.ts';
import { damageText } from '../text-damage.ts';

const environmentMark = 'environment ';

/** Sections of a valid file; an input has some of them. */
const sections: readonly (readonly string[])[] = [
  ['broker: paris', 'node: a', 'data: ./data'],
  [
    'listeners:',
    '  - stomp: 127.0.0.1:61613',
    '    advertise: broker.example:61613',
    '  - ws: 61614',
    '    origins: [https://a.example]',
  ],
  ['admin: { listen: 127.0.0.1:8161, hosts: [broker.example], trustedProxies: [10.0.0.0/8] }'],
  [
    'cluster:',
    '  members: { a: 127.0.0.1:61619, b: 127.0.0.1:61629, c: 127.0.0.1:61639 }',
    '  secretFile: secret',
    '  electionMs: 500ms',
    '  lease: 10s',
  ],
  ['journal:', '  fsync: always', '  segmentBytes: 64MiB', '  softLimitBytes: 1GiB', '  hardLimitBytes: 2GiB'],
  ['limits:', '  headerBytes: 64KiB', '  headers: 1000', '  bodyBytes: 16MiB', '  connections: 100'],
  ['users:', '  - name: ann', '    groups: [staff]'],
  ['destinations:', '  - match: /queue/orders.>', '    expired: discard', '    timeToLive: 5m'],
  ['log: { level: info, pretty: false }'],
];
const odd = [
  ...[
    ':',
    ' ',
    '  ',
    '\t',
    '- ',
    '"',
    "'",
    '{',
    '}',
    '[',
    ']',
    '#',
    '\u00a0',
    '\0',
    '\r',
    '\ud800',
    '🙂',
    '|',
    '>',
    '%',
    '---',
    '...',
  ],
  ...[
    '&x ',
    '*x',
    '*y',
    '<<: *x',
    '!!binary ',
    '!!set ',
    '!!timestamp ',
    '? ',
    '~',
    '.nan',
    '-.inf',
    '1e400',
    '0o17',
    '-1',
    '1.5',
  ],
  ...[
    '__proto__: ',
    'constructor: ',
    'null',
    'true',
    '2001-01-01',
    '&x [*x, *x]',
    '99999999999999999999',
    '64XiB',
    '::1',
    '[::]:99999',
  ],
];
/** An alias that expands to a million values. */
const aliasBomb = [
  'a: &a [1,1,1,1,1,1,1,1,1,1]',
  ...['b', 'c', 'd', 'e', 'f'].map((name, i) => `${name}: &${name} [${Array(10).fill(`*${'abcde'[i]}`).join(',')}]`),
];
const environmentValues = [
  'a',
  '0',
  '127.0.0.1:7',
  'a=127.0.0.1:1,b=127.0.0.1:2',
  'a=1,a=2',
  ',',
  '=',
  'true',
  '[::1]:4',
  'info',
  '\u2028',
  ' ',
  '1,2,3',
  '__proto__=h:1',
];
const lineLengthMax = 2000;

function checkConfiguration(lines: readonly string[]): Outcomes {
  const yaml = lines.filter((line) => !line.startsWith(environmentMark)).join('\n');
  const variables = lines
    .filter((line) => line.startsWith(environmentMark))
    .map((line) => line.slice(environmentMark.length));
  const environment = Object.fromEntries(
    variables.map((text) => [text.split('=')[0]!, text.slice(text.indexOf('=') + 1)]),
  );
  try {
    const settings = loadConfig({
      file: { yaml: parseYamlFile('l.yaml', yaml), directory: '/etc/lockstep' },
      environment,
      flags: {},
      anonymous: false,
      memoryBytes: 8 * 1024 ** 3,
      workingDirectory: '/srv',
      exists: () => false,
      resolvePath: (directory, path) => (path.startsWith('/') ? path : `${directory}/${path}`),
    });
    requireNumbers(settings, 'settings');
    return { accepted: 1 };
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    requireProblems(error);
    return { refused: 1 };
  }
}

/** Checks that each problem is one line with its place and the allowed values. */
function requireProblems({ problems, message }: ConfigError): void {
  const lines = message.split('\n');
  if (problems.length === 0 || lines.length !== problems.length)
    throw new Error(`${problems.length} problems: ${message}`);
  for (const [i, { allowed }] of problems.entries()) {
    if (allowed === '' || lines[i]!.length > lineLengthMax)
      throw new Error(`an unclear problem: ${lines[i]!.slice(0, 300)}`);
  }
}

/** Throws if a setting is NaN. */
function requireNumbers(value: unknown, path: string): void {
  if (typeof value === 'number' && Number.isNaN(value)) throw new Error(`${path} is not a number`);
  if (typeof value !== 'object' || value === null) return;
  for (const [name, inner] of Object.entries(value)) requireNumbers(inner, `${path}.${name}`);
}

/** YAML files and environment variables, which must result in settings or a list of problems with their places. */
export function configTarget(): FuzzTarget {
  return generatedTarget({
    name: 'config',
    summary: 'configuration files and environment variables with mistakes',
    shortCases: 120,
    generate: async (random) => {
      const lines = random.chance(0.02) ? aliasBomb : sections.filter(() => random.chance(0.4)).flat();
      const variables = Array.from({ length: random.pick([0, 0, 1, 3]) }, () => {
        const name = environmentName(random.pick(settings).flag);
        return `${environmentMark}${name}=${random.pick(environmentValues)}`;
      });
      return [...damageText(random, lines, odd), ...variables].map((line) => Buffer.from(line));
    },
    check: async ({ parts }) => {
      const outcomes = checkConfiguration(parts.map((part) => Buffer.from(part).toString()));
      if (Object.keys(Object.prototype).length > 0) throw new Error('the configuration has changed all objects');
      return outcomes;
    },
  });
}

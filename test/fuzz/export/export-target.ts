import { createHash } from 'node:crypto';
import { ExportFileError, ExportFileReader, readLines } from '@lockstep/node';
import { SimRandom } from '@lockstep/testkit';
import { generatedTarget } from '../fuzz-target.ts';
import type { FuzzCase, FuzzTarget, Outcomes } from '../fuzz-target.ts';
import { damageText } from '../text-damage.ts';
import { BrokerBench } from './broker-bench.ts';
import type { Imported } from './broker-bench.ts';

const odd = [
  '"',
  '{',
  '}',
  ',',
  '\\',
  '\\u0000',
  '\0',
  '\r',
  '\u2028',
  '🙂',
  '\ud800',
  '-',
  '0',
  '9',
  '1e9',
  '*',
  'null',
  '>',
  '/',
  ' ',
  '__proto__',
];
const fields: Readonly<Record<string, readonly unknown[]>> = {
  queue: [
    '/queue/a',
    '/queue/a,/queue/b',
    '/queue/>',
    '/dsub/c.n',
    '/retained/t',
    '/topic/t',
    '/queue/',
    '/queue/\n',
    5,
  ],
  topic: ['/topic/t', '/topic/*', '/topic/', null],
  timestamp: [0, 1, 8.64e15, Number.MAX_SAFE_INTEGER, -1, 1.5],
  deliveries: [0, 65_535, 65_536],
  envelope: [0, 2, 255, 256],
  headers: ['', 'k:v\n', 'no colon', '\\n:\\x\n', 'k:v'],
  body: ['', 'x'.repeat(3000)],
  selector: ["region = 'eu'", "region = '", ''],
  attributes: [
    { schedule: { delayMs: 0, periodMs: 0, repeat: 0, cron: '* * * * *' } },
    { schedule: { delayMs: 0, periodMs: 0, repeat: 0, cron: 'every day' } },
    { schedule: { delayMs: 1000, periodMs: 0, repeat: 2 ** 40, cron: '' } },
    { schedule: { delayMs: Number.MAX_SAFE_INTEGER, periodMs: Number.MAX_SAFE_INTEGER, repeat: 3, cron: '' } },
    { expiresAtMs: 1 },
    { group: '', groupSequence: -1, duplicateId: 'd' },
  ],
  deadLetter: [
    { reason: 'x', originalDestination: '/queue/b' },
    { reason: '', originalDestination: '' },
  ],
};

function seal(lines: readonly string[]): string {
  const text = lines.map((line) => `${line}\n`).join('');
  const messages = lines.filter((line) => line.startsWith('{"queue"')).length;
  const sha256 = createHash('sha256').update(text).digest('hex');
  return `${text}${JSON.stringify({ lockstep: 'end', messages, sha256 })}\n`;
}

/** Returns the lines of an export that the product wrote. */
async function createExport(seed: string): Promise<readonly string[]> {
  const random = new SimRandom(seed);
  const lines = [
    { lockstep: 'export', version: 1, broker: 'paris' },
    {
      lockstep: 'binding',
      queue: '/dsub/c.n',
      topic: '/topic/t',
      selector: "region = 'eu'",
      notFrom: '',
      owner: 'ann',
    },
    ...Array.from({ length: 1 + random.below(6) }, (_, i) => ({
      queue: `/queue/${random.pick(['a', 'b'])}`,
      timestamp: 1_700_000_000_000 + i,
      envelope: 2,
      headers: 'k:v\n',
      body: `message ${i}`,
      ...(random.chance(0.2) ? { attributes: { priority: 7, expiresAtMs: 2e12 } } : {}),
    })),
    { queue: '/dsub/c.n', topic: '/topic/t', timestamp: 1, envelope: 0, headers: '', bodyBase64: '/w==' },
  ];
  const bench = new BrokerBench();
  if (!bench.import(await parse(seal(lines.map((line) => JSON.stringify(line))))))
    throw new Error('the generated export is not imported');
  return (await bench.export()).split('\n');
}

async function parse(text: string): Promise<readonly Imported[]> {
  const reader = new ExportFileReader();
  const items: Imported[] = [];
  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield Buffer.from(text);
  }
  for await (const line of readLines(chunks())) {
    const item = reader.parseLine(line);
    if (item !== null) items.push(item);
  }
  reader.finish();
  return items;
}

/** Sets a field of a line to a value that people might write there. */
function editLine(random: SimRandom, line: string): string {
  const name = random.pick(Object.keys(fields));
  if (!line.startsWith('{') || line.includes('"end"')) return line;
  return JSON.stringify({ ...(JSON.parse(line) as object), [name]: random.pick(fields[name]!) });
}

/** Some inputs have the checksum of their changed content, as if a program had made them. */
function isSealed(seed: FuzzCase['seed']): boolean {
  return new SimRandom(`sealed ${seed}`).chance(0.7);
}

async function checkExport(text: string, original: string | null): Promise<Outcomes> {
  let items: readonly Imported[];
  try {
    items = await parse(text);
  } catch (error) {
    if (!(error instanceof ExportFileError)) throw error;
    if (!/^line \d+: .|closing line is missing/.test(error.message))
      throw new Error(`the error names no line: ${error.message}`);
    return { refused: 1 };
  }
  // Editors add empty lines, and other line ends. The closing line has no checksum of its own.
  const contentOf = (whole: string): string => {
    const lines = whole.split('\n').map((line) => line.trim());
    return lines.filter((line) => line !== '' && !line.includes('"sha256"')).join('\n');
  };
  if (original !== null && contentOf(text) !== contentOf(original)) throw new Error('a changed file is accepted');
  const bench = new BrokerBench();
  if (!bench.import(items)) return { refused: 1 };
  const { messages } = bench;
  if (messages !== items.filter((item) => 'body' in item).length) throw new Error(`${messages} messages were imported`);
  await parse(await bench.export());
  bench.runForADay();
  return { accepted: 1, messages };
}

/** Files of `lockstep export`. A running broker must import a file completely, or name the invalid line. */
export function exportTarget(): FuzzTarget {
  const exports = new Map<string, Promise<readonly string[]>>();
  const linesOf = (seed: FuzzCase['seed']): Promise<readonly string[]> => {
    const name = `export ${String(seed).slice(-1)}`;
    return exports.getOrInsertComputed(name, () => createExport(name));
  };
  return generatedTarget({
    name: 'exports',
    summary: 'files for `lockstep import`, damaged or edited by hand',
    shortCases: 120,
    generate: async (random, seed) => {
      const lines = (await linesOf(seed)).slice(0, isSealed(seed) ? -2 : undefined);
      const edited = isSealed(seed)
        ? lines.map((line, i) => (i > 0 && random.chance(0.3) ? editLine(random, line) : line))
        : lines;
      return (random.chance(0.5) ? damageText(random, edited, odd) : edited).map((line) => Buffer.from(line));
    },
    check: async ({ seed, parts }) => {
      const lines = parts.map((part) => Buffer.from(part).toString());
      if (isSealed(seed)) return checkExport(seal(lines), null);
      return checkExport(lines.join('\n'), (await linesOf(seed)).join('\n'));
    },
  });
}

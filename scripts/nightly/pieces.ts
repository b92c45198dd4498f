/** Divides the nightly run into pieces, few of which take more than some minutes. */
import { seededSuite, suiteNamed } from '../testing/suites.ts';
import type { Suite } from '../testing/suites.ts';
import { filesOf, groupsOf, hasProperties, nameOf } from '../testing/test-files.ts';
import type { Group } from '../testing/test-files.ts';

/** In the order in which they run. The longest search comes last. */
export const parts = ['full', 'platforms', 'versions', 'coverage', 'mutants', 'conversion', 'fuzz', 'seeds'] as const;
export type Part = (typeof parts)[number];

/** Test files, or a compiled script with its arguments and a guard against hanging. */
type Work = { readonly group: Group } | { readonly script: readonly string[]; readonly secondsMax: number };

/** `name` identifies a piece in the record, and has all that is needed to repeat it. */
export type Piece = Work & { readonly part: Part; readonly name: string };

export interface PlanInput {
  readonly root: string;
  /** All random searches begin with this seed. */
  readonly firstSeed: number;
  /** The names of the deliberate bugs in whole brokers. */
  readonly mutants: readonly string[];
  readonly fuzzTargets: readonly string[];
}

/** The suites that the gate runs in short, in part, or not at all. The first has the longest piece. */
const fullSuites = [
  'searches',
  'federation',
  'upgrade',
  'chaos',
  'package',
  'cluster',
  'browser',
  'clients',
  'threads',
  'turns',
  'growth',
  'models',
];
const nodeVersions = ['20', '22', '24', '26'];
const propertySeeds = 10;
const conversions = { seeds: 80, batch: 20 };
const meetings = { seeds: 1000, batch: 250 };
const chains = { seeds: 1000, batch: 200 };
const fuzzing = { seeds: 10_000, batch: 2000 };
/** A process needs some hundred thousand events until its code is optimised, so a batch lasts minutes. */
const simulations = [
  { flags: [], seeds: 5000, batch: 100 },
  { flags: ['--federation'], seeds: 1000, batch: 50 },
  { flags: ['--laws'], seeds: 2000, batch: 250 },
  { flags: ['--neighbours'], seeds: 1000, batch: 250 },
  { flags: ['--standby'], seeds: 1000, batch: 250 },
  { flags: ['--steady'], seeds: 100, batch: 50 },
];

/** Returns the first seed of each batch. */
function batchesOf(firstSeed: number, { seeds, batch }: typeof fuzzing): readonly number[] {
  return Array.from({ length: seeds / batch }, (_, i) => firstSeed + i * batch);
}

/** Mixes the lists evenly, so that an unfinished run has done the same share of each. */
function interleave<T>(lists: readonly (readonly T[])[]): readonly T[] {
  return lists
    .flatMap((list) => list.map((item, i) => ({ item, share: i / list.length })))
    .toSorted((a, b) => a.share - b.share)
    .map(({ item }) => item);
}

type Unassigned = Work & { readonly name: string };

function testPiece(group: Group, variables: Suite['env'] = {}): Unassigned {
  const { suite, files } = group;
  const details = Object.entries(variables).map(([name, value]) => `${name}=${value}`);
  if (suite.node !== undefined) details.push(`Node.js ${suite.node}`);
  const name = [nameOf(group), ...details].join(', ');
  // `jobsMax` counts the groups that share one `Suite` object, so the suite is copied only if the piece needs its own
  // variables.
  if (Object.keys(variables).length === 0) return { name, group };
  return { name, group: { suite: { ...suite, env: { ...suite.env, ...variables } }, files } };
}

function simulationPiece(...args: readonly (string | number)[]): Unassigned {
  return {
    name: `pnpm simulate ${args.join(' ')}`,
    script: ['scripts/build/simulate.js', ...args.map(String)],
    secondsMax: 3600,
  };
}

/** Returns all pieces in the order in which they start. The same input gives the same pieces. */
export function planPieces({ root, firstSeed, mutants, fuzzTargets }: PlanInput): readonly Piece[] {
  const whole = (suites: readonly Suite[]): readonly Unassigned[] =>
    groupsOf(suites.map((suite) => ({ suite, files: filesOf(root, suite) }))).map((group) => testPiece(group));
  const single = (name: string, path: string): Group => ({
    suite: suiteNamed(name),
    files: filesOf(root, suiteNamed(name), [path]),
  });
  const wholeBrokers = single('mutants', 'whole-brokers');
  const properties = filesOf(root, seededSuite(firstSeed)).filter((file) => hasProperties(root, file));
  const propertyPieces = batchesOf(firstSeed, { seeds: propertySeeds, batch: 1 }).flatMap((seed) => {
    const suite = seededSuite(seed);
    return properties.map((file) => testPiece({ suite, files: [file] }, suite.env));
  });
  const pieces: Readonly<Record<Part, readonly Unassigned[]>> = {
    full: whole(fullSuites.map(suiteNamed)),
    platforms: whole([suiteNamed('platforms')]),
    versions: whole([
      ...nodeVersions.map((node) => ({ ...suiteNamed('versions'), node })),
      { ...suiteNamed('reversed'), node: nodeVersions.at(-1)! },
    ]),
    coverage: [{ name: 'pnpm coverage', script: ['scripts/build/coverage.js'], secondsMax: 3 * 3600 }],
    mutants: [
      ...whole([{ ...suiteNamed('mutants'), without: wholeBrokers.files }]),
      ...mutants.map((name) => testPiece(wholeBrokers, { MUTANT: name })),
    ],
    conversion: batchesOf(firstSeed, conversions).flatMap((from) =>
      ['activemq', 'rabbitmq'].map((broker) =>
        testPiece(single('federation', `conversion/${broker}`), {
          CONVERSION_SEEDS: `${from}-${from + conversions.batch - 1}`,
        }),
      ),
    ),
    fuzz: batchesOf(firstSeed, fuzzing).flatMap((from) =>
      fuzzTargets.map((target) => simulationPiece('fuzz', '--what', target, '--seed', from, '--cases', fuzzing.batch)),
    ),
    seeds: interleave([
      ...simulations.map((kind) =>
        batchesOf(firstSeed, kind).map((from) =>
          simulationPiece(...kind.flags, '--from', from, '--seeds', kind.batch, '--jobs', 1),
        ),
      ),
      batchesOf(firstSeed, meetings).map((from) =>
        testPiece(single('searches', 'meetings/seeds'), { MEETING_SEEDS: `${from}-${from + meetings.batch - 1}` }),
      ),
      batchesOf(firstSeed, chains).map((from) =>
        testPiece(single('searches', 'restores/chains'), { CHAIN_SEEDS: `${from}-${from + chains.batch - 1}` }),
      ),
      propertyPieces,
    ]),
  };
  return parts.flatMap((part) => pieces[part].map((piece) => ({ ...piece, part })));
}

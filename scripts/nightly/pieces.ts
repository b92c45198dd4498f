/** Divides the nightly run into pieces, few of which take more than some minutes. */
import { commandTests, seededSuite, suiteNamed } from '../testing/suites.ts';
import type { Suite } from '../testing/suites.ts';
import {
  filesOf,
  groupsOf,
  hasProperties,
  hasShortRun,
  isIn,
  isMarked,
  nameOf,
  suiteOf,
  testFiles,
} from '../testing/test-files.ts';
import type { Choice, Group } from '../testing/test-files.ts';

/** In the order in which they run. The longest search comes last. */
export const parts = [
  'full',
  'platforms',
  'kubernetes',
  'reversed',
  'coverage',
  'mutants',
  'conversion',
  'fuzz',
  'seeds',
] as const;
export type Part = (typeof parts)[number];

/** Test files, or a script with its arguments and a guard against hanging. */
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

/** The suites that the gate runs in short, in part, or not at all. */
const fullSuites = [
  'frameworks',
  'federation',
  'jms',
  'upgrade',
  'chaos',
  'package',
  'cluster',
  'browser',
  'spring',
  'clients',
  'turns',
  'models',
];
/** Runs the random searches within one process in full length. */
const searches: Suite = {
  name: 'searches',
  folders: [],
  // It takes up to a thousand seeds to see every rare state.
  slowest: ['test/simulation/seeds.'],
  fileSecondsMax: 4 * 3600,
  env: { SHORT_RUN: '0', SIMULATION_SEEDS: '100' },
};
/** The tests of clients that gain nothing from a second run with client threads. */
const withoutThreads = /\/(?:clock-jump|incidents|prometheus|quickstart)\./;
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
  const name = [nameOf(group), ...details].join(', ');
  // `jobsMax` counts the groups that share one `Suite` object, so the suite is copied only if the piece needs its own
  // variables.
  if (Object.keys(variables).length === 0) return { name, group };
  return { name, group: { suite: { ...suite, env: { ...suite.env, ...variables } }, files } };
}

function simulationPiece(...args: readonly (string | number)[]): Unassigned {
  return {
    name: `pnpm simulate ${args.join(' ')}`,
    script: ['scripts/simulate.ts', ...args.map(String)],
    secondsMax: 3600,
  };
}

function wholeSuite(root: string, name: string): Choice {
  const suite = suiteNamed(name);
  return { suite, files: filesOf(root, suite) };
}

/** Returns what the gate shortens or leaves out. The first choice has the longest piece. */
function chooseFull(root: string): readonly Choice[] {
  const inProcess = ['unit', 'long', 'scenarios', 'simulation'].flatMap((name) => wholeSuite(root, name).files);
  const searching = [...new Set(inProcess)].filter((file) => hasShortRun(root, file) || isMarked(file, 'nightly'));
  const nightlyFiles = ['programs', 'embedded', 'logins']
    .map((name) => wholeSuite(root, name))
    .map(({ suite, files }) => ({ suite, files: files.filter((file) => isMarked(file, 'nightly')) }));
  const clients = testFiles(root).filter((file) => file.startsWith('test/clients/'));
  return [
    { suite: searches, files: searching },
    ...fullSuites.map((name) => wholeSuite(root, name)),
    { suite: suiteNamed('threads'), files: clients.filter((file) => !withoutThreads.test(file)) },
    ...nightlyFiles,
  ];
}

/**
 * Returns the tests of the packages and scripts in the opposite order. A file that needs what another file has left
 * behind fails in one of the two orders.
 */
function chooseReversed(root: string): Choice {
  const startsProgram = (file: string): boolean => isIn(file, commandTests) || suiteOf(file)?.name === 'chaos';
  const files = testFiles(root).filter(
    (file) => isIn(file, ['packages/', 'scripts/']) && !startsProgram(file) && !file.includes('.prop.'),
  );
  return { suite: { ...suiteNamed('long'), name: 'reversed', isReversed: true }, files };
}

/** Returns all pieces in the order in which they start. The same input gives the same pieces. */
export function planPieces({ root, firstSeed, mutants, fuzzTargets }: PlanInput): readonly Piece[] {
  const piecesOf = (choices: readonly Choice[]): readonly Unassigned[] =>
    groupsOf(choices).map((group) => testPiece(group));
  const single = (suite: Suite, path: string): Group => ({
    suite,
    files: testFiles(root).filter((file) => file.includes(path)),
  });
  const allMutants = wholeSuite(root, 'mutants');
  const wholeBrokers = single(allMutants.suite, 'mutants/whole-brokers.');
  const singleParts = { ...allMutants, files: allMutants.files.filter((file) => !wholeBrokers.files.includes(file)) };
  const properties = filesOf(root, seededSuite(firstSeed)).filter((file) => hasProperties(root, file));
  const propertyPieces = batchesOf(firstSeed, { seeds: propertySeeds, batch: 1 }).flatMap((seed) => {
    const suite = seededSuite(seed);
    return properties.map((file) => testPiece({ suite, files: [file] }, suite.env));
  });
  const pieces: Readonly<Record<Part, readonly Unassigned[]>> = {
    full: piecesOf(chooseFull(root)),
    platforms: piecesOf([wholeSuite(root, 'platforms')]),
    kubernetes: piecesOf([wholeSuite(root, 'kubernetes')]),
    reversed: piecesOf([chooseReversed(root)]),
    coverage: [{ name: 'pnpm coverage', script: ['scripts/coverage.ts'], secondsMax: 3 * 3600 }],
    mutants: [...piecesOf([singleParts]), ...mutants.map((name) => testPiece(wholeBrokers, { MUTANT: name }))],
    conversion: batchesOf(firstSeed, conversions).flatMap((from) =>
      ['activemq', 'rabbitmq'].map((broker) =>
        testPiece(single(suiteNamed('federation'), `federation/conversion/${broker}.`), {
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
        testPiece(single(searches, 'meetings/seeds.'), { MEETING_SEEDS: `${from}-${from + meetings.batch - 1}` }),
      ),
      batchesOf(firstSeed, chains).map((from) =>
        testPiece(single(searches, 'restores/chains.'), { CHAIN_SEEDS: `${from}-${from + chains.batch - 1}` }),
      ),
      propertyPieces,
    ]),
  };
  return parts.flatMap((part) => pieces[part].map((piece) => ({ ...piece, part })));
}

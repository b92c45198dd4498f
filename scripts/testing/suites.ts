/**
 * A test file's folder says how the file runs, and a mark in its name says when:
 *
 * - `NAME.test.ts` is a quick test in the folders of the suite `unit`, and a test of the gate in other folders.
 * - `NAME.quick.test.ts` is a quick test in any folder.
 * - `NAME.long.test.ts` is left to the gate.
 * - `NAME.nightly.test.ts` is left to the nightly run.
 */

/** Test files that need the same things. All paths are beginnings of the paths of files, from the root. */
export interface Suite {
  readonly name: string;
  /** A file that is not a quick test belongs to the suite with the longest matching folder. */
  readonly folders: readonly string[];
  /** Files of other suites, which this suite runs again with its own variables. */
  readonly repeats?: readonly string[];
  /** Folders whose files share processes, a few files in each. Any other file has a process of its own. */
  readonly together?: readonly string[];
  /** Exceptions from `together`: files that start programs, or watch their own process. */
  readonly alone?: readonly string[];
  /** Files that share a process run in the opposite order. */
  readonly isReversed?: boolean;
  /** Files that take longest. They start first, so that the cores end together, and have a process each. */
  readonly slowest?: readonly string[];
  /** Folders whose files start the program, which is bundled first: a node then starts in half the time. */
  readonly startsProgram?: readonly string[];
  /** What is built first: the web console, the package with its tarball, the released versions. */
  readonly needs?: readonly ('console' | 'tarball' | 'releases')[];
  /** Seconds for one file: a guard against hanging. A busy machine may need ten times as long as a quiet one. */
  readonly fileSecondsMax: number;
  /** The most processes of this suite that run at the same time. Default: as many as the runner starts. */
  readonly jobsMax?: number;
  readonly env: Readonly<Record<string, string>>;
}

/** The tests of the command line, which start the program. */
export const commandTests: readonly string[] = ['packages/cli/', 'packages/broker/'];

/** The tests of the tools that load real nodes. */
const loadTests = ['endurance', 'growth', 'memory'].map((name) => `scripts/${name}/`);

/** Returns the paths of these folders in `test`. */
function inTest(...folders: readonly string[]): readonly string[] {
  return folders.map((folder) => `test/${folder}/`);
}

/** Returns the beginnings of the paths of these test files in a folder of `test`. */
function named(folder: string, ...names: readonly string[]): readonly string[] {
  return names.map((name) => `test/${folder}/${name}.`);
}

const springContract = named('browser/spring', 'contract');
const frameworksHour = named('jms/frameworks', 'hour');

const unitFolders = ['packages/', 'scripts/', ...inTest('docs', 'fences', 'history')];

const unitSettings = {
  // Most files take less time than a process needs to load tap and the packages.
  together: ['packages/', 'scripts/', ...inTest('chaos', 'docs', 'history')],
  alone: [
    ...commandTests,
    'packages/platform/',
    ...['event-loop.', 'log-escapes.', 'log-output.'].map((name) => `packages/server/test/instance/${name}`),
    'packages/server/test/embedded/create-broker.',
  ],
  fileSecondsMax: 600,
  env: { SHORT_RUN: '1' },
};

/** ActiveMQ runs too briefly to gain from Java's optimising compiler. */
const briefJava = { JDK_JAVA_OPTIONS: '-XX:TieredStopAtLevel=1 -XX:+UseSerialGC' };

const engineSettings = { needs: ['tarball'], fileSecondsMax: 3600, jobsMax: 1, env: {} } as const;

/**
 * A suite of tests that start brokers and clients as processes. These tests often wait for elections and alarms, and
 * further files run meanwhile.
 */
function processSuite(name: string, folders: readonly string[], more: Partial<Suite> = {}): Suite {
  return { name, folders, startsProgram: folders, fileSecondsMax: 900, env: {}, ...more };
}

/** All suites. The first one has the quick tests. A new suite also needs its name in `.ci/run`. */
export const suites: readonly [Suite, ...Suite[]] = [
  {
    name: 'unit',
    folders: [...unitFolders, ...inTest('chaos')],
    ...unitSettings,
    slowest: inTest('simulation'),
    startsProgram: commandTests,
  },
  { name: 'long', folders: [...unitFolders, ...inTest('chaos/nemeses')], ...unitSettings },
  processSuite('programs', [...commandTests, 'packages/platform/test/clients/'], {
    startsProgram: commandTests,
    env: { SHORT_RUN: '1' },
  }),
  {
    name: 'scenarios',
    folders: inTest('simulation', 'fuzz'),
    slowest: [
      ...named('simulation', 'seeds', 'headers/header-matrix', 'laws/laws', 'neighbours/neighbours'),
      ...named('simulation/networks', 'networks', 'parts'),
    ],
    // A simulation is slow until V8 has optimised the broker's code, which it does once in each process.
    together: inTest('simulation'),
    fileSecondsMax: 900,
    env: { SHORT_RUN: '1' },
  },
  // The simulations that the gate runs in full length.
  {
    name: 'simulation',
    folders: [...named('simulation', 'further-seeds'), ...inTest('simulation/steady')],
    repeats: [...inTest('simulation/laws'), ...named('simulation/networks', 'networks')],
    slowest: inTest('simulation'),
    fileSecondsMax: 3600,
    env: { SHORT_RUN: '0' },
  },
  { name: 'turns', folders: inTest('turns'), fileSecondsMax: 3600, env: {} },
  processSuite('clients', inTest('clients', 'compatibility'), {
    needs: ['tarball'],
    slowest: named('clients', 'examples', 'staying', 'tours', 'vanished-clients'),
    fileSecondsMax: 1800,
  }),
  // On two cores, `clientThreads: auto` is 0, so most suites do not run what servers run. In the tours, every library
  // passes all steps of the protocol and a fail-over. The nightly run repeats further files.
  processSuite('threads', [], {
    repeats: named('clients', 'failover-recipe', 'tours', 'tracing', 'workers'),
    slowest: named('clients', 'tours'),
    startsProgram: inTest('clients'),
    env: { TEST_CLIENT_THREADS: '2' },
  }),
  // Chromium takes both cores at times. So its files take turns, and begin early.
  processSuite('browser', inTest('browser'), { needs: ['console', 'tarball'], jobsMax: 1, slowest: inTest('browser') }),
  processSuite('cluster', inTest('cluster', 'deploy'), {
    slowest: named('cluster', 'alarms', 'bad-input', 'belonging', 'restore', 'settings', 'surviving-clients'),
  }),
  processSuite('package', inTest('package'), {
    needs: ['tarball'],
    slowest: named('package', 'install', 'year'),
    // The whole year takes ten minutes.
    fileSecondsMax: 3600,
  }),
  processSuite('embedded', inTest('embedded'), { needs: ['tarball'] }),
  // The nodes run in the image, and take fixed ports of the machine.
  { name: 'containers', folders: inTest('containers'), ...engineSettings, slowest: inTest('containers') },
  processSuite('logins', inTest('logins')),
  processSuite('federation', inTest('federation'), {
    slowest: named('federation', 'activemq', 'rabbitmq'),
    env: briefJava,
  }),
  processSuite('jms', inTest('jms'), {
    needs: ['console'],
    slowest: named('jms', 'oracle'),
    fileSecondsMax: 1800,
    env: briefJava,
  }),
  processSuite('upgrade', inTest('upgrade'), {
    needs: ['releases'],
    slowest: inTest('upgrade'),
    // In full length, a file takes about a minute for each released version.
    fileSecondsMax: 3600,
  }),
  processSuite('chaos', [...inTest('chaos'), ...loadTests], { slowest: inTest('chaos'), fileSecondsMax: 3600 }),

  // Only the nightly run has the remaining suites.
  processSuite('platforms', inTest('platforms'), { needs: ['tarball'], fileSecondsMax: 1800 }),
  { name: 'kubernetes', folders: inTest('kubernetes'), ...engineSettings },
  // Each of its events starts Java and Chromium.
  processSuite('spring', springContract, { slowest: springContract, fileSecondsMax: 3600 }),
  processSuite('frameworks', frameworksHour, { slowest: frameworksHour, fileSecondsMax: 2 * 3600 }),
  { name: 'mutants', folders: inTest('mutants'), fileSecondsMax: 4 * 3600, env: {} },
  // One search takes more than a gigabyte.
  { name: 'models', folders: inTest('models'), fileSecondsMax: 3600, jobsMax: 1, env: {} },
];

/** Returns the suite with this name. */
export function suiteNamed(name: string): Suite {
  const suite = suites.find((one) => one.name === name);
  if (suite === undefined) throw new Error(`there is no suite ${name}`);
  return suite;
}

/** Property tests with new random seeds, one process for each file, so that a failure can be repeated alone. */
export function seededSuite(seed: number): Suite {
  const env = { PROPERTY_SEED: String(seed) };
  return { name: 'properties', folders: [], repeats: ['packages/'], fileSecondsMax: 1200, env };
}

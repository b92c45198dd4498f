import { longFiles } from './long-files.ts';

/** A test suite: which compiled files belong to it, and how they run. */
export interface Suite {
  readonly name: string;
  /** Folders of compiled tests, relative to the root; every `*.test.js` below them. `*` stands for one folder name. */
  readonly folders: readonly string[];
  /** Single files besides them. */
  readonly files?: readonly string[];
  /** Further folders. Of their files, the suite has only those that search less in a short run. */
  readonly searchesIn?: readonly string[];
  /** If present, the suite has only the files whose paths begin with one of these texts. */
  readonly only?: readonly string[];
  /** Exceptions: beginnings and ends of paths. */
  readonly without?: readonly string[];
  /** Files that a short run (`SHORT_RUN=1`) leaves to the nightly run, unless they are named; beginnings of paths. */
  readonly nightly?: readonly string[];
  /** Folders whose files share processes, a few files in each. Any other file has a process of its own. */
  readonly together?: readonly string[];
  /** Exceptions from `together`: files that start programs, or watch their own process. */
  readonly alone?: readonly string[];
  /** Files that share a process run in the opposite order. */
  readonly isReversed?: boolean;
  /** Files that take longest, which start first and have a process each; beginnings of paths. */
  readonly slowest?: readonly string[];
  /** Folders whose files start the program, which is bundled first: a node then starts in half the time. */
  readonly startsProgram?: readonly string[];
  /** What is built first: the web console, the package with its tarball, the released versions. */
  readonly needs?: readonly ('console' | 'tarball' | 'releases')[];
  /** Seconds for one file: a guard against hanging. A busy machine may need ten times as long as a quiet one. */
  readonly fileSecondsMax: number;
  /** The most processes of this suite that run at the same time. Default: as many as the runner starts. */
  readonly jobsMax?: number;
  /** The major version of Node.js that runs the files. Default: that of the runner. */
  readonly node?: string | undefined;
  readonly env: Readonly<Record<string, string>>;
}

/** The major version of Node.js in the image and in the manual. Real brokers run on it, whichever version the machine has. */
const recommendedNode = '24';

/** Tests that start the program. */
const commands = ['packages/cli/build/test', 'packages/broker/build/test'];

/** Minutes of faults and of load on real processes. */
const chaos = ['test/build/chaos/gate.test.js', 'scripts/build/endurance/short-run.test.js'];

/** Minutes of real nodes that grow and lie idle. */
const growth = ['growth', 'full-heap'].map((name) => `scripts/build/growth/${name}.test.js`);

/** Loads on a real node with little memory. */
const bystander = 'scripts/build/memory/bystander.test.js';

/** The long tests of the packages with real processes or sockets. */
const sockets = 'packages/platform/build/test/clients';
const longPrograms = [
  ...['audit.', 'backup.', 'check-config.', 'convert/', 'destinations.', 'entrances.', 'offline/', 'operating.'],
  ...['send-lines.', 'signals.', 'start.', 'streams.', 'virtual-host.', 'wrong-ports.'],
]
  .map((name) => `packages/cli/build/test/${name}`)
  .concat(sockets);

/** One seed of each kind of simulation. */
const firstSeeds = 'test/build/simulation/first-seeds.test.js';

/** This file sets how many seeds of each kind the gate runs. */
const furtherSeeds = 'test/build/simulation/further-seeds.test.js';

/** Most files take less time than a process needs to load tap and the packages. */
const sharing = {
  together: ['packages/', 'scripts/build', 'test/build/chaos', 'test/build/history', 'test/build/docs'],
  alone: [
    ...commands,
    'packages/platform/build/test',
    ...['event-loop.', 'log-escapes.', 'log-output.'].map((name) => `packages/server/build/test/instance/${name}`),
    'packages/server/build/test/embedded/create-broker.test.js',
  ],
};

/** Without tests that start programs, and without random searches in code that does not use Node's own modules. */
const inProcess = {
  folders: ['packages/*/build/test', 'scripts/build'],
  without: [...commands, '.prop.test.js', ...chaos, ...growth, bystander],
  fileSecondsMax: 600,
  env: { SHORT_RUN: '1' },
};

/**
 * A suite of tests that start brokers and clients as processes. These tests often wait for elections and alarms, and
 * further files run meanwhile.
 */
function processSuite(name: string, folders: readonly string[], more: Partial<Suite> = {}): Suite {
  return { name, folders, startsProgram: ['test/build'], fileSecondsMax: 900, node: recommendedNode, env: {}, ...more };
}

/** Returns the beginnings of the paths of these test files in a folder of `test`. */
function named(folder: string, ...names: readonly string[]): readonly string[] {
  return names.map((name) => `test/build/${folder}/${name}.`);
}

const slowClients = named('clients', 'examples', 'staying', 'tours', 'vanished-clients');

/** All suites. `pnpm test` runs the first one. */
export const suites: readonly [Suite, ...Suite[]] = [
  {
    name: 'unit',
    folders: [
      'packages/*/build/test',
      'scripts/build',
      'test/build/chaos',
      'test/build/history',
      'test/build/fences',
      'test/build/docs',
    ],
    files: ['test/build/deploy/manifests.test.js', firstSeeds],
    without: [...chaos, ...growth, bystander, ...longPrograms, ...longFiles],
    slowest: [firstSeeds],
    ...sharing,
    startsProgram: commands,
    fileSecondsMax: 600,
    env: { SHORT_RUN: '1' },
  },
  { name: 'long', folders: [], files: longFiles, ...sharing, fileSecondsMax: 600, env: { SHORT_RUN: '1' } },
  {
    name: 'scenarios',
    folders: ['test/build/simulation', 'test/build/fuzz'],
    without: [firstSeeds, furtherSeeds, 'test/build/simulation/steady'],
    slowest: [
      ...named('simulation', 'seeds', 'headers/header-matrix', 'laws/laws', 'neighbours/neighbours'),
      ...named('simulation/networks', 'networks', 'parts'),
    ],
    // A simulation is slow until V8 has optimised the broker's code, which it does once in each process.
    together: ['test/build/simulation'],
    fileSecondsMax: 900,
    env: { SHORT_RUN: '1' },
  },
  {
    name: 'programs',
    folders: [...commands, sockets],
    only: longPrograms,
    startsProgram: commands,
    fileSecondsMax: 900,
    node: recommendedNode,
    env: { SHORT_RUN: '1' },
  },
  // Nightly, for other versions of Node.js.
  { name: 'versions', ...inProcess, ...sharing },
  // The files of `versions` in the opposite order. A file that needs what another file has left behind fails in one of
  // the two suites.
  { name: 'reversed', ...inProcess, ...sharing, isReversed: true },
  {
    name: 'simulation',
    folders: ['test/build/simulation/laws', 'test/build/simulation/steady'],
    files: [furtherSeeds, 'test/build/simulation/networks/networks.test.js'],
    slowest: ['test/build/simulation'],
    fileSecondsMax: 3600,
    env: { SHORT_RUN: '0' },
  },
  { name: 'turns', folders: ['test/build/turns'], fileSecondsMax: 3600, env: {} },
  // This suite and the next one run nightly.
  {
    name: 'searches',
    folders: [],
    searchesIn: ['packages/*/build/test', 'test/build/fuzz', 'test/build/simulation'],
    // It takes up to a thousand seeds to see every rare state.
    slowest: named('simulation', 'seeds'),
    fileSecondsMax: 4 * 3600,
    env: { SHORT_RUN: '0', SIMULATION_SEEDS: '100' },
  },
  {
    name: 'mutants',
    folders: ['test/build/mutants'],
    fileSecondsMax: 4 * 3600,
    env: {},
  },
  // Nightly. One search takes more than a gigabyte.
  { name: 'models', folders: ['test/build/models'], fileSecondsMax: 3600, jobsMax: 1, env: {} },
  // To add a suite of processes: a line here, and its name in `.ci/run`.
  processSuite('clients', ['test/build/clients', 'test/build/compatibility'], {
    slowest: slowClients,
    // It waits for rules of Prometheus. The gate plays the same incidents in the simulation.
    nightly: named('clients', 'incidents'),
    fileSecondsMax: 1800,
  }),
  // Chromium takes both cores at times. So its files take turns, and begin early.
  processSuite('browser', ['test/build/browser'], {
    needs: ['console', 'tarball'],
    jobsMax: 1,
    slowest: ['test/build/browser'],
    nightly: named('browser/console', 'connection', 'growing-queues', 'incident', 'many-queues'),
  }),
  processSuite('cluster', ['test/build/cluster'], {
    files: [
      'test/build/deploy/rolling-update.test.js',
      'test/build/deploy/chart.test.js',
      'test/build/deploy/kubernetes.test.js',
      'test/build/deploy/alert-rules.test.js',
      bystander,
    ],
    startsProgram: ['test/build', bystander],
    slowest: named(
      'cluster',
      'alarms',
      'bad-input',
      'belonging',
      'member-alarms',
      'members',
      'restore',
      'settings',
      'surviving-clients',
    ),
    // The full loads, and the files that start many clusters for cases that the simulation also covers.
    nightly: [
      ...named('cluster', 'bench', 'bursts', 'cluster-start', 'member-alarms', 'members', 'name-lookups'),
      ...named('cluster', 'standby-drill'),
      ...named('deploy', 'rolling-update'),
    ],
  }),
  processSuite('package', ['test/build/package'], {
    files: ['test/build/deploy/image.test.js'],
    needs: ['tarball'],
    // It installs the package with the machine's Node.js and npm, and then tries the other versions itself.
    node: undefined,
    slowest: [...named('package', 'applications', 'install', 'year'), ...named('deploy', 'image')],
    // Each of them installs from the registry. The gate keeps `install`.
    nightly: [...named('package', 'applications', 'fresh-clone'), ...named('deploy', 'image')],
    // The whole year takes ten minutes.
    fileSecondsMax: 3600,
  }),
  processSuite('embedded', ['test/build/embedded'], { needs: ['tarball'] }),
  // Nightly.
  processSuite('platforms', ['test/build/platforms'], { needs: ['tarball'], fileSecondsMax: 1800, node: undefined }),
  processSuite('logins', ['test/build/logins']),
  processSuite('federation', ['test/build/federation'], {
    slowest: named('federation', 'activemq', 'client-with-peers', 'drains', 'move', 'rabbitmq', 'rabbitmq-limits'),
    // Each start of another broker is costly. The gate links to each one, and compares one converted configuration with each kind.
    nightly: [
      ...named(
        'federation',
        'client-with-peers',
        'drains',
        'faulty-network',
        'migration-guides',
        'move',
        'rabbitmq-limits',
      ),
      ...named('federation/conversion', 'without-advisories'),
    ],
    // ActiveMQ runs too briefly to gain from Java's optimising compiler.
    env: { JDK_JAVA_OPTIONS: '-XX:TieredStopAtLevel=1 -XX:+UseSerialGC' },
  }),
  processSuite('upgrade', ['test/build/upgrade'], {
    needs: ['releases'],
    slowest: ['test/build/upgrade'],
    nightly: named('upgrade', 'belonging'),
  }),
  // On two cores, `clientThreads: auto` is 0, so most suites do not run what servers run. Chaos has threads on one node.
  processSuite('threads', ['test/build/clients'], {
    without: named('clients', 'clock-jump', 'incidents', 'prometheus', 'quickstart'),
    slowest: slowClients,
    // The gate keeps the tours, in which every library passes all steps of the protocol and a fail-over.
    nightly: named(
      'clients',
      'examples',
      'exchanges',
      'programs',
      'staying',
      'stompit',
      'syslog-ng',
      'vanished-clients',
    ),
    env: { TEST_CLIENT_THREADS: '2' },
  }),
  // Nightly. It judges CPU times and memory, which other tests hardly affect.
  {
    name: 'growth',
    folders: [],
    files: growth,
    startsProgram: growth,
    fileSecondsMax: 3600,
    node: recommendedNode,
    env: {},
  },
  {
    name: 'chaos',
    folders: [],
    files: chaos,
    slowest: chaos,
    nightly: chaos.slice(1),
    startsProgram: chaos,
    fileSecondsMax: 1200,
    node: recommendedNode,
    env: {},
  },
];

/** Returns the suite with this name. */
export function suiteNamed(name: string): Suite {
  const suite = suites.find((one) => one.name === name);
  if (suite === undefined) throw new Error(`there is no suite ${name}`);
  return suite;
}

/** Property tests with new random seeds, one process for each file, so that a failure can be repeated alone. */
export function seededSuite(seed: number): Suite {
  const folders = ['packages/*/build/test'];
  return { name: 'properties', folders, fileSecondsMax: 1200, env: { PROPERTY_SEED: String(seed) } };
}

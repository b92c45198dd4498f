import type { ReasonCode } from '@lockstep/node';
import type { SimLink } from '@lockstep/testkit';

import { storingRecipes } from './team-builder.ts';
import type { TeamBuilder } from './team-builder.ts';
import type { TeamRun } from './team-run.ts';
import { hub, isLocal, needsBroker, otherBranches, faultyBranch } from './team.ts';
import type { Flow, Program, Receiver, Route } from './team.ts';

/** A fault lasts for two periods, in each of which the check compares the paces. */
export const periodMs = 15_000;

/** Released, intended behaviour that slows a neighbour. `explain` must give its reason. */
export interface Exception {
  readonly name: string;
  /** `keepsReplying`: the route's workers send their replies at the pace that is due. */
  readonly appliesTo: (route: Route, keepsReplying: boolean) => boolean;
  /** The question to `explain`. Default: the route's destination, at its sender's broker. */
  readonly broker?: string;
  readonly subject?: string;
  /** The answer must have one of these codes. */
  readonly reasons: readonly ReasonCode[];
}

export interface Fault {
  /** The fault's drawn details, for the report of a failure. */
  readonly details?: Readonly<Record<string, unknown>>;
  /** Starts the fault, and returns the function that ends it. */
  begin(run: TeamRun): () => void;
  /** Whether the fault hits this route directly. Such a route need not keep any pace. */
  isOwn(route: Route): boolean;
  /** Whether the route needs the same line or consumer as the team's first route, and so can only ask for its share. */
  competes?(route: Route): boolean;
  /** Whether the manual lets the route lose confirmed messages in this fault. */
  mayLose?(route: Route): boolean;
  readonly exceptions?: readonly Exception[];
}

export interface FaultKind {
  readonly name: string;
  readonly needs?: 'network' | 'cluster';
  /** Adds the flow that the fault hits to an empty team, with the neighbours that it needs. */
  draw(team: TeamBuilder): Fault;
}

/** The rate of a slow line. It is enough for about a third of the large messages. */
const slowLineBytesPerSecond = 6000;

const nothingToEnd = (): void => {};

/** Whether the route loses messages while its programs are not connected. A temporary queue ends with its connection. */
const needsConnection = ({ flow, receiver }: Route): boolean => flow.wantsReplies || !receiver.isDurable;

const needsLine = (route: Route): boolean => needsBroker(route, faultyBranch) && !isLocal(route);

function limitLines(lines: readonly SimLink[], bytesPerSecond: number): () => void {
  for (const line of lines) line.bytesPerSecond = bytesPerSecond;
  return () => void limitLines(lines, Infinity);
}

/** Lets the first program of the receiver need that time for each message. If it hangs, it is killed at the end. */
function slowDown(run: TeamRun, slow: Receiver, workMs: number): () => void {
  const { startWork } = run;
  const [culprit] = slow.programs;
  run.startWork = (program, route) => (route.receiver === slow && program === culprit ? workMs : route.flow.workMs);
  return () => {
    run.startWork = startWork;
    if (workMs === Infinity) run.kill(culprit!);
  };
}

/** A deploy kills the workers of a queue once or twice. Each has had a job that outlasts the run. */
function drawDeploys(team: TeamBuilder, deploys: number): Fault {
  const broker = team.anyBroker();
  const workers = team.workers({ count: 1 + team.random.below(2), broker, isLockstep: true });
  const long = workers.programs.map(() => team.addJobs(workers, { intervalMs: Infinity, workMs: Infinity }));
  team.addJobs(workers);
  const attemptsLeft = Number(workers.headers['max-deliveries']) - deploys;
  const runsAlone: Exception = {
    name: 'a job runs alone after its second lost connection, or in its last attempt after one',
    appliesTo: ({ receiver }) => receiver === workers,
    broker,
    subject: workers.destination,
    reasons: ['runs-alone'],
  };
  return {
    begin(run) {
      for (let i = 0; i < deploys; i++)
        run.after(3000 * i, () => workers.programs.forEach((program) => run.kill(program)));
      // The long jobs end with the next deploy.
      return () => {
        run.startWork = (_program, { flow }) => (long.includes(flow) ? 0 : flow.workMs);
        workers.programs.forEach((program) => run.kill(program));
      };
    },
    isOwn: ({ flow }) => long.includes(flow),
    mayLose: needsConnection,
    exceptions: deploys > 1 || attemptsLeft === 1 ? [runsAlone] : [],
  };
}

/** Some jobs kill the worker, while slower jobs of the same queue run beside them. */
function drawDeadlyJobs(team: TeamBuilder): Fault {
  const workers = team.workers({ count: 1 + team.random.below(2), broker: team.anyBroker(), isLockstep: true });
  const deadly = team.addJobs(workers, { intervalMs: 12_000 + team.random.below(1000), workMs: 5 });
  team.addJobs(workers, { workMs: team.random.pick([50, 1500, 1500]) });
  return {
    begin(run) {
      const { startWork } = run;
      run.startWork = (program, { flow }) => {
        if (flow !== deadly) return flow.workMs;
        run.after(20, () => run.kill(program));
        return Infinity;
      };
      return () => (run.startWork = startWork);
    },
    isOwn: ({ flow }) => flow === deadly,
    mayLose: needsConnection,
  };
}

/** One of several workers of a queue becomes slow, or hangs. The others could do all the work. */
function drawBadWorker(team: TeamBuilder, workMs: number): Fault {
  const { random } = team;
  const hasGroups = random.chance(0.3);
  // The manual asks to keep the consumers of a group at one broker.
  const broker = hasGroups ? team.anyBroker() : undefined;
  const workers = team.workers({ count: 2, ...(broker !== undefined && { broker }) });
  const { destination } = team.addJobs(workers, { groups: hasGroups ? 3 : 0, intervalMs: 500 });
  const exceptions: Exception[] = [];
  if (broker !== undefined) {
    team.addPolicy(broker, { match: destination, strictGroupOrder: random.chance(0.5) });
    exceptions.push({
      name: 'the messages of a group wait for the consumer that has the group',
      appliesTo: ({ receiver }) => receiver === workers,
      broker,
      subject: destination,
      reasons: ['group-held', 'group-order', 'all-held'],
    });
  }
  return {
    begin: (run) => slowDown(run, workers, workMs),
    isOwn: () => false,
    exceptions,
    mayLose: needsConnection,
  };
}

/** The jobs of one flow become so slow that they would take all places of the workers that another flow needs too. */
function drawSlowJobs(team: TeamBuilder): Fault {
  const workers = team.workers({ count: 1, isPattern: team.random.chance(0.6) });
  const slow = team.addJobs(workers);
  team.addJobs(workers);
  const { broker } = workers.programs[0]!;
  const localFirst: Exception = {
    name: "a queue's messages stay at their broker while the consumers of another one have a backlog there",
    appliesTo: ({ flow }) =>
      flow.destination === slow.destination && slow.sender.broker === broker && flow.sender.broker !== broker,
    reasons: ['far-consumers'],
  };
  return {
    begin(run) {
      const { startWork } = run;
      run.startWork = (_program, { flow }) => (flow === slow ? 2000 * workers.concurrency : flow.workMs);
      return () => (run.startWork = startWork);
    },
    isOwn: ({ flow }) => flow === slow,
    competes: ({ receiver }) => receiver === workers,
    exceptions: [localFirst],
  };
}

/** Adds a topic whose first receiver has a broker in common with the second one. */
function addSharedTopic(team: TeamBuilder, choices: Partial<Flow>, isStored: boolean): Flow {
  const broker = team.anyBroker();
  const brokers = [broker, ...team.brokerNames.filter((name) => name === broker || team.random.chance(0.7))];
  return team.addTopic(brokers, choices, isStored ? team.random.pick(storingRecipes) : undefined);
}

function drawHungSubscriber(team: TeamBuilder): Fault {
  const hung = addSharedTopic(team, { intervalMs: 500 }, false).receivers[0]!;
  return {
    begin: (run) => slowDown(run, hung, Infinity),
    isOwn: ({ receiver }) => receiver === hung,
    mayLose: needsConnection,
  };
}

/** A sender or a subscriber of large messages gets a slow line. */
function drawSlowClient(team: TeamBuilder, role: 'sender' | 'subscriber'): Fault {
  const remote = team.program(team.anyBroker(), 'laptop');
  const large = { bytes: team.random.pick([8000, 40_000]), intervalMs: 2000 };
  const flow =
    role === 'sender'
      ? addSharedTopic(team, { ...large, sender: remote }, false)
      : team.addTopic([remote, remote.broker], large);
  return {
    begin: (run) => limitLines(run.linesOfProgram(remote), 1000),
    isOwn: (route) => route.flow === flow && (role === 'sender' || route.receiver === flow.receivers[0]),
  };
}

/** The program sends to a destination that is full at that broker. `isRefused`: it gets an ERROR, and does not wait. */
function blockedConnection(program: Program, isRefused: boolean, broker: string, subject: string): Exception {
  // A connection that only waits still receives and acknowledges, but sends no reply.
  const isAffected = ({ flow, receiver }: Route): boolean =>
    flow.sender === program || ((isRefused || flow.wantsReplies) && receiver.programs.includes(program));
  return {
    name: 'without on-refusal:continue, a SEND to a full queue holds up its connection, or ends it',
    appliesTo: (route) => program.broker === broker && !program.continuesAfterRefusal && isAffected(route),
    broker,
    subject,
    reasons: ['queue-full'],
  };
}

/** The only worker of a queue with a limit hangs. */
function drawFullQueue(team: TeamBuilder): Fault {
  const broker = team.anyBroker();
  const workers = team.workers({ count: 1, broker });
  const full = team.addJobs(workers, { intervalMs: 500 });
  const { sender, destination } = full;
  const whenFull = team.random.pick(['wait', 'wait', 'reject', 'drop-oldest', 'dead-letter']);
  team.addPolicy(broker, { match: destination, maxMessages: 12, whenFull });
  team.addJobs(team.workers({ count: 1 }), { sender });
  const blocksConnection = blockedConnection(sender, whenFull === 'reject', broker, destination);
  return {
    begin: (run) => slowDown(run, workers, Infinity),
    isOwn: ({ flow }) => flow === full,
    mayLose: needsConnection,
    exceptions: whenFull === 'wait' || whenFull === 'reject' ? [blocksConnection] : [],
  };
}

/** The consumer of a durable subscription or of a collecting queue with a limit hangs. */
function drawFullSubscription(team: TeamBuilder): Fault {
  const flow = addSharedTopic(team, { intervalMs: 500 }, true);
  const full = flow.receivers[0]!;
  const broker = full.collectedAt!;
  const whenFull = team.random.pick(['wait', 'drop-oldest', 'reject-publish', 'reject-publish']);
  team.addPolicy(broker, { match: full.destination, maxMessages: 12, whenFull });
  team.addTopic([broker], { sender: team.program(flow.sender.broker) });
  const stopsTopic: Exception = {
    name: 'with reject-publish, a full subscription stops its topic at that broker',
    appliesTo: (route) => route.flow === flow && needsBroker(route, broker),
    broker,
    subject: flow.destination,
    reasons: ['queue-full'],
  };
  const refusals = [stopsTopic, blockedConnection(flow.sender, true, broker, flow.destination)];
  // The policy of a topic applies to all its durable subscriptions.
  const hasSameLimit = ({ receiver }: Route): boolean =>
    receiver.destination === full.destination && receiver.collectedAt === broker;
  return {
    begin: (run) => slowDown(run, full, Infinity),
    isOwn: ({ receiver }) => receiver === full,
    mayLose: (route) => needsConnection(route) || hasSameLimit(route),
    exceptions: whenFull === 'reject-publish' ? refusals : [],
  };
}

/** Adds the hub's prices, which the faulty branch collects, and a topic of another branch that all brokers want. */
function addPrices(team: TeamBuilder): { readonly prices: Flow; readonly limit: string | null } {
  const { random } = team;
  const sender = team.program(hub);
  const others = team.brokerNames.filter((name) => name !== faultyBranch);
  const brokers = [faultyBranch, ...others.filter(() => random.chance(0.3))];
  const prices = team.addTopic(brokers, { sender, intervalMs: 250, bytes: 4000 }, random.pick(storingRecipes));
  team.addTopic([faultyBranch, ...others], { sender: team.program('nice') }, random.pick(storingRecipes));
  const limit = random.pick([null, 'drop-oldest', 'drop-oldest', 'wait']);
  if (limit !== null) team.addPolicy(hub, { match: `/forward/${faultyBranch}`, maxMessages: 40, whenFull: limit });
  return { prices, limit };
}

const transitRule = "transit waits while the hub's own messages fill half of the limit for a branch";
/** The hub destroys none of its own messages to make room for those of other branches. */
const transitWaits: readonly Exception[] = [
  {
    name: transitRule,
    appliesTo: ({ flow, receiver }) =>
      flow.destination.startsWith('/topic/') &&
      otherBranches.includes(flow.sender.broker) &&
      receiver.programs[0]!.broker === faultyBranch,
    reasons: ['link-refused'],
  },
  ...otherBranches.map((broker): Exception => ({
    name: transitRule,
    appliesTo: ({ flow, receiver }) =>
      flow.wantsReplies && flow.sender.broker === faultyBranch && receiver.programs[0]!.broker === broker,
    broker,
    subject: `/forward/${faultyBranch}`,
    reasons: ['link-refused'],
  })),
];

/**
 * The hub's topics and replies share the queue for a branch. Which of their messages the queue removes depends only on
 * their age.
 */
const dropsOldest: Exception = {
  name: 'with drop-oldest, a full forward queue removes the messages of all topics, and replies',
  appliesTo({ flow, receiver }, keepsReplying) {
    const [from, to] = [flow.sender.broker, receiver.programs[0]!.broker];
    if (flow.destination.startsWith('/topic/')) return from === hub && to === faultyBranch;
    return flow.wantsReplies && keepsReplying && from === faultyBranch && to === hub;
  },
  broker: hub,
  subject: `/forward/${faultyBranch}`,
  reasons: ['destroyed'],
};

/** The branch is away for that time, and then has a line with that bandwidth. */
function drawBranchFault(team: TeamBuilder, awayMs: number, bytesPerSecond: number): Fault {
  const { prices, limit } = addPrices(team);
  const absence = team.random.pick(['killed', 'cut off']);
  const isKilled = awayMs > 0 && absence === 'killed';
  return {
    details: { absence: awayMs > 0 ? absence : null },
    begin(run) {
      const lines = run.linesOfBroker(faultyBranch);
      if (isKilled) run.killNode(faultyBranch, 'master', awayMs);
      else if (awayMs > 0) {
        for (const line of lines) line.isCut = true;
        run.after(awayMs, () => run.world.wires.healAll());
      }
      return limitLines(lines, bytesPerSecond);
    },
    isOwn: (route) => route.receiver === prices.receivers[0] || (isKilled && needsBroker(route, faultyBranch)),
    competes: needsLine,
    exceptions: limit === null ? [] : [...transitWaits, ...(limit === 'drop-oldest' ? [dropsOldest] : [])],
    mayLose: (route) => needsLine(route) && (limit !== null || (awayMs > 0 && needsConnection(route))),
  };
}

/** Large jobs for the branch's workers exceed its line, which other flows need too. */
function drawJobsOverSlowLine(team: TeamBuilder): Fault {
  const workers = team.workers({ count: 1, broker: faultyBranch });
  const large = team.addJobs(workers, {
    sender: team.program(team.random.pick([hub, 'nice'])),
    intervalMs: 250,
    bytes: 4000,
  });
  team.addTopic(team.brokerNames, { sender: team.program('nice') });
  return {
    begin: (run) => limitLines(run.linesOfBroker(faultyBranch), slowLineBytesPerSecond),
    isOwn: ({ flow }) => flow === large,
    competes: needsLine,
  };
}

function drawKilledNode(team: TeamBuilder): Fault {
  team.addJobs(team.workers({ count: 2, broker: hub }));
  const role = team.random.pick(['master', 'slave'] as const);
  return {
    details: { role },
    begin(run) {
      run.killNode(hub, role, periodMs);
      return nothingToEnd;
    },
    isOwn: () => false,
    mayLose: needsConnection,
  };
}

/** Consecutive seeds take these kinds in turn. */
export const faultKinds: readonly FaultKind[] = [
  { name: 'a deploy during long jobs', draw: (team) => drawDeploys(team, 1) },
  { name: 'two deploys during long jobs', draw: (team) => drawDeploys(team, 2) },
  { name: 'jobs that kill their worker', draw: drawDeadlyJobs },
  { name: 'a slow worker', draw: (team) => drawBadWorker(team, 8000) },
  { name: 'a hung worker', draw: (team) => drawBadWorker(team, Infinity) },
  { name: 'slow jobs', draw: drawSlowJobs },
  { name: 'a hung subscriber', draw: drawHungSubscriber },
  { name: 'a slow subscriber', draw: (team) => drawSlowClient(team, 'subscriber') },
  { name: 'a slow sender', draw: (team) => drawSlowClient(team, 'sender') },
  { name: 'a full queue', draw: drawFullQueue },
  { name: 'a full subscription', draw: drawFullSubscription },
  { name: 'a killed node', needs: 'cluster', draw: drawKilledNode },
  {
    name: 'topics over a slow line',
    needs: 'network',
    draw: (team) => drawBranchFault(team, 0, slowLineBytesPerSecond),
  },
  { name: 'an absent broker', needs: 'network', draw: (team) => drawBranchFault(team, 2 * periodMs, Infinity) },
  {
    name: 'a return over a slow line',
    needs: 'network',
    draw: (team) => drawBranchFault(team, periodMs - 3000, slowLineBytesPerSecond),
  },
  { name: 'jobs over a slow line', needs: 'network', draw: drawJobsOverSlowLine },
];

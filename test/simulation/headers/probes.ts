// For each header, a short scenario whose outcome the header changes. The outcome is what the clients see.
import { Refused } from './probe-broker.ts';
import type { Headers, Policy } from './probe-broker.ts';
import { momentMs } from './trial.ts';
import type { Inbox, Trial } from './trial.ts';

type Scenario = (trial: Trial) => Promise<unknown>;

export interface Probe {
  readonly scenario: Scenario;
  /** The policy that agrees with the example. The run without the header has only `always`. */
  readonly policy?: Policy;
  readonly always?: Policy;
  /** Forms that behave as the header asks even without the header. */
  readonly holdsAnyway?: readonly string[];
  /** True if the forms would disturb each other, so that each needs a broker of its own. */
  readonly isGlobal?: boolean;
}

/** See `keysOf`. */
export type Probes = Readonly<Record<string, Probe>>;

const manual = { ack: 'client-individual' };
const single = { ...manual, 'prefetch-count': '1' };
const plain = (count: number): Headers[] => Array.from({ length: count }, () => ({}));
/** Longer than the broker needs to delete an unused queue. */
const deletionMs = 3500;

/** The pauses between the messages, in steps that no ordinary delivery takes. */
function pauses({ messages }: Inbox): number[] {
  return messages.slice(1).map(({ atMs }, i) => Math.floor((atMs - messages[i]!.atMs) / 300));
}

/** Returns `refused` for a frame that is not the probed one, so that its ERROR is part of the outcome. */
async function attempt<Result>(work: Promise<Result>): Promise<Result | 'refused'> {
  return work.catch((error: unknown) => {
    if (error instanceof Refused && !/, but |queue argument/.test(error.message)) return 'refused';
    throw error;
  });
}

/** Which messages arrive without an ACK. */
const selection: Scenario = async (trial) => {
  const colours = ['red', 'blue'].map((colour) => ({ 'x-stream-filter-value': colour }));
  const inbox = await trial.open({ ...manual, ...trial.probed }, [...colours, { priority: '9' }]);
  return inbox.labels;
};

const acknowledgement: Scenario = async (trial) => {
  const inbox = await trial.open(trial.probed, plain(1));
  return inbox.messages[0]?.frame.header('ack') !== undefined;
};

/** Which messages a slow subscriber gets in the end. */
const backlog: Scenario = async (trial) => {
  const headers = { ...single, ...trial.probed };
  const early = trial.isBrowser ? null : await trial.subscribe(headers);
  const sent: unknown[] = [];
  for (let i = 0; i < 4; i++) sent.push(await attempt(trial.feed(`m${i}`)));
  await trial.broker.pass(600);
  const inbox = early ?? (await trial.subscribe(headers));
  return [sent, await attempt(trial.settleAll(inbox, 'ACK')), inbox.labels];
};

/**
 * How two consumers share messages that neither acknowledges. The consumer with the probed header subscribes second.
 */
const rivalry: Scenario = async (trial) => {
  const rival = await trial.subscribe({ ...manual, ...trial.form.headers }, 'rival');
  const inbox = await trial.open({ ...manual, ...trial.probed }, plain(4));
  await trial.broker.pass(1500);
  return [rival.labels, inbox.labels];
};

/** What a second consumer gets that subscribes after the probed consumer, on another connection if possible. */
const exclusion: Scenario = async (trial) => {
  const inbox = await trial.subscribe({ ...manual, ...trial.probed });
  const stranger = await trial.broker.connect();
  const isQueue = /^(\/queue\/[^,]*$|A::)/.test(trial.form.headers['destination']!);
  const isLocked = isQueue && (await attempt(stranger.request('SUBSCRIBE', { id: 's', ...trial.form.headers })));
  const rival = await trial.subscribe({ ...manual, ...trial.form.headers }, 'rival');
  for (let i = 0; i < 3; i++) await trial.feed(`m${i}`);
  return [isLocked, inbox.labels, rival.labels];
};

async function deadLetters(trial: Trial): Promise<string[][]> {
  const selector = `run = '${trial.name}'`;
  const shared = await trial.subscribe({ destination: '/queue/ActiveMQ.DLQ', browser: 'true', selector }, 'shared');
  const own = await trial.subscribe({ destination: '/queue/dead', browser: 'true', selector }, 'own');
  return [shared.labels, own.labels];
}

/** What becomes of a message that is rejected again and again. */
function rejection(on: 'SUBSCRIBE' | 'NACK'): Scenario {
  return async (trial) => {
    const inbox = await trial.open({ ...manual, ...(on === 'NACK' ? trial.form.headers : trial.probed) }, plain(1));
    await trial.settleAll(inbox, 'NACK', on === 'NACK' ? trial.probed : {}, 1100);
    return [inbox.labels, pauses(inbox), await deadLetters(trial)];
  };
}

/** What a subscriber gets at first, and when it returns after some seconds. */
const absence: Scenario = async (trial) => {
  const first = await trial.open({ ...manual, ...trial.probed }, plain(1));
  await trial.leave(first);
  await trial.feed('away');
  await trial.broker.pass(deletionMs);
  const second = await trial.subscribe({ ...manual, ...trial.probed });
  return [first.labels, second.labels];
};

/** What a subscriber gets of the messages that were sent while it was away for a moment. */
const gap: Scenario = async (trial) => {
  await trial.leave(await trial.subscribe(trial.probed));
  await trial.feed('away');
  return (await trial.subscribe({ ...trial.probed, ...(trial.isStream && { retroactive: 'true' }) })).labels;
};

/** What a subscriber gets of the messages that were sent before it came. */
const history: Scenario = async (trial) => {
  await trial.leave(await trial.subscribe(trial.form.headers));
  await trial.feed('earlier');
  return (await trial.subscribe(trial.probed)).labels;
};

const gaps: Scenario = async (trial) => {
  const inbox = await trial.open(trial.probed, plain(1));
  return inbox.messages.map(({ frame }) => frame.header('gap'));
};

/** Whether an acknowledged message can be read again, after a pause. */
const retention: Scenario = async (trial) => {
  const inbox = await trial.open(trial.probed, plain(4));
  await trial.broker.pass(deletionMs);
  const again = await attempt(
    trial.subscribe({ ...trial.probed, 'x-stream-offset': 'first' }, 'again').catch(toRefused),
  );
  return [inbox.labels, again === 'refused' ? again : again.labels];
};

function toRefused(error: unknown): never {
  throw error instanceof Refused ? new Refused() : error;
}

const ownMessages: Scenario = async (trial) => {
  const inbox = await trial.subscribe(trial.probed);
  await trial.feed('own', {}, trial.client);
  return inbox.labels;
};

const lastDelivery: Scenario = async (trial) => {
  const inbox = await trial.open({ ...manual, ...trial.probed }, plain(1));
  return inbox.messages.map(({ frame }) => frame.header('lockstep-last-delivery'));
};

const statisticsFormat: Scenario = async (trial) => {
  const inbox = await trial.subscribe(trial.probed);
  const request = { destination: '/queue/ActiveMQ.Statistics.Broker', 'reply-to': trial.other['destination']! };
  await attempt(trial.client.request('SEND', request));
  await trial.broker.pass(momentMs);
  return inbox.labels;
};

const scenario = (one: Scenario, more: Omit<Probe, 'scenario'> = {}): Probe => ({ scenario: one, ...more });
const dropping = { whenFull: 'drop-oldest' } as const;
const deadLetterQueue = { policy: { deadLetterQueue: '/queue/dead' } };
const declaredLimits = ['a named stream with these limits'];
const existingStreams = ['a stream by policy', 'an earlier declaration', 'an earlier named stream'];

/** RabbitMQ's queue arguments, which SEND and SUBSCRIBE share. */
function argumentProbes(limits: Scenario, rejections: Scenario, kept: Scenario, unused: Scenario): Probes {
  return {
    'x-max-length': scenario(limits, { policy: { maxMessages: 2 }, always: dropping }),
    'x-max-length-bytes:200': scenario(async (trial) => (trial.isStream ? kept : limits)(trial), {
      policy: { maxBytes: 200, retainBytes: 200 },
      holdsAnyway: declaredLimits,
      always: dropping,
    }),
    'x-overflow:reject-publish': scenario(limits, {
      policy: { whenFull: 'reject-publish' },
      always: { ...dropping, maxMessages: 2 },
    }),
    'x-overflow:drop-head': scenario(limits, {
      policy: dropping,
      always: { whenFull: 'reject-publish', maxMessages: 2 },
    }),
    'x-dead-letter-exchange': scenario(rejections, deadLetterQueue),
    'x-dead-letter-routing-key': scenario(rejections, deadLetterQueue),
    'x-delivery-limit': scenario(rejections, { policy: { maxDeliveries: 2 } }),
    'x-max-age': scenario(kept, { policy: { retainFor: 1000 }, holdsAnyway: declaredLimits }),
    'x-expires': scenario(unused, { holdsAnyway: ['x-queue-name'] }),
    'x-queue-type:stream': scenario(kept, { holdsAnyway: existingStreams }),
    'x-queue-type:quorum': scenario(kept),
    'x-max-age with x-queue-type': scenario(kept),
    'x-max-length-bytes with x-queue-type': scenario(kept),
  };
}

export const subscribeProbes: Probes = {
  ack: scenario(acknowledgement),
  'prefetch-count': scenario(selection),
  'consumer-window-size': scenario(selection),
  'lockstep-pull': scenario(selection),
  selector: scenario(selection),
  'lockstep-typed-selector': scenario(selection),
  browser: scenario(async (trial) => (await trial.open(trial.probed, plain(1))).labels),
  'activemq.priority': scenario(rivalry),
  'activemq.exclusive': scenario(rivalry),
  exclusive: scenario(exclusion),
  'activemq.noLocal': scenario(ownMessages),
  'activemq.retroactive': scenario(history),
  'activemq.maximumPendingMessageLimit': scenario(backlog),
  'ack-timeout': scenario(rivalry),
  'lockstep-auto-ack': scenario(rivalry, { always: { ackTimeout: 1000 } }),
  'max-deliveries': scenario(rejection('SUBSCRIBE')),
  'redelivery-delay': scenario(rejection('SUBSCRIBE')),
  'redelivery-backoff': scenario(rejection('SUBSCRIBE')),
  'lockstep-worker': scenario(lastDelivery),
  'activemq.subscriptionName': scenario(absence, { holdsAnyway: ['x-queue-name, kept', 'a collecting queue'] }),
  'x-queue-name': scenario(gap),
  durable: scenario(absence),
  persistent: scenario(absence),
  'auto-delete': scenario(absence),
  'x-stream-offset': scenario(history),
  'x-stream-origin': scenario(gaps),
  'x-stream-filter': scenario(selection),
  'x-stream-match-unfiltered': scenario(selection),
  'destination-type': scenario(selection),
  transformation: scenario(statisticsFormat),
  'x-message-ttl': scenario(backlog, { policy: { timeToLive: 500 } }),
  ...argumentProbes(backlog, rejection('SUBSCRIBE'), retention, absence),
};

/** Whether the settlement makes room for the next message. */
function settlement(command: 'ACK' | 'NACK'): Scenario {
  return async (trial) => {
    const inbox = await trial.open({ ...single, ...trial.form.headers }, plain(2));
    await trial.client.request('BEGIN', { transaction: 't' });
    await trial.settleAll(inbox, command, trial.probed);
    return inbox.labels;
  };
}

export const ackProbes: Probes = { transaction: scenario(settlement('ACK')) };

/** The errors of the dead letters that a NACK makes. */
const deadLetterErrors: Scenario = async (trial) => {
  await trial.settleAll(await trial.open({ ...manual, ...trial.form.headers }, plain(1)), 'NACK', trial.probed);
  const selector = `run = '${trial.name}'`;
  const { messages } = await trial.subscribe({ destination: '/queue/ActiveMQ.DLQ', browser: 'true', selector }, 'dead');
  return messages.map(({ frame }) => frame.header('dead-letter-error'));
};

/** Whether a NACK brings the next message, and whether its own message can still be acknowledged in a transaction. */
const keeping: Scenario = async (trial) => {
  const inbox = await trial.open({ ...single, ...trial.form.headers }, plain(2));
  const id = inbox.messages[0]!.frame.header('ack')!;
  await trial.client.request('NACK', { id, ...trial.probed });
  await trial.broker.pass(momentMs);
  for (const transaction of ['t', 'u']) await trial.client.request('BEGIN', { transaction });
  await trial.client.request('ACK', { id, transaction: 't' });
  const counts = inbox.messages.map(({ frame }) => frame.header('delivery-count'));
  return [inbox.labels, counts, await attempt(trial.client.request('ACK', { id, transaction: 'u' }))];
};

export const nackProbes: Probes = {
  transaction: scenario(settlement('NACK')),
  'action:keep': scenario(keeping),
  action: scenario(rejection('NACK')),
  delay: scenario(rejection('NACK')),
  requeue: scenario(rejection('NACK')),
  error: scenario(deadLetterErrors),
};

/** What a subscriber finds when it returns at once. `isLate`: the probed frame follows a plain UNSUBSCRIBE. */
function ending(isLate: boolean): Scenario {
  return async (trial) => {
    const headers = { ...manual, ...trial.form.headers };
    await trial.open(headers, plain(1));
    if (isLate) await trial.client.request('UNSUBSCRIBE', { id: 's' });
    const { destination } = trial.form.headers;
    await trial.client.request('UNSUBSCRIBE', { id: 's', destination: destination!, ...trial.probed });
    await trial.feed('away');
    return (await trial.subscribe({ ...headers, ...(trial.isStream && { retroactive: 'true' }) })).labels;
  };
}

/** Whether the subscription still exists, and which messages it has got. */
const draining: Scenario = async (trial) => {
  const headers = { ...manual, ...trial.form.headers };
  const inbox = await trial.open(headers, plain(1));
  await trial.client.request('UNSUBSCRIBE', { id: 's', ...trial.probed });
  await trial.feed('later');
  return [inbox.labels, await attempt(trial.client.request('SUBSCRIBE', { id: 's', destination: '/queue/next' }))];
};

/** Whether a message that the client has left behind comes again with a mark. */
const marks: Scenario = async (trial) => {
  const headers = { ...manual, ...trial.form.headers };
  await trial.open(headers, plain(1));
  const successor = await trial.subscribe(headers, 'successor');
  await trial.client.request('UNSUBSCRIBE', { id: 's', ...trial.probed });
  await trial.broker.pass(momentMs);
  return successor.messages.map(({ frame }) => frame.header('redelivered'));
};

export const unsubscribeProbes: Probes = {
  'lockstep-last-seen': scenario(marks),
  drain: scenario(draining),
  'activemq.subscriptionName': scenario(ending(false)),
  'x-queue-name': scenario(ending(true), { holdsAnyway: ['x-queue-name'] }),
  durable: scenario(ending(false)),
  persistent: scenario(ending(false)),
  'auto-delete': scenario(ending(false)),
};

async function send(trial: Trial, label: string, headers: Headers = trial.probed): Promise<void> {
  await trial.sender.request('SEND', { ...headers, n: label, run: trial.name }, label.padEnd(60));
  await trial.broker.pass(momentMs);
}

/** Which messages a slow receiver gets, when, and with which headers. The last two have the probed header. */
const delivery: Scenario = async (trial) => {
  const inbox = await trial.subscribe({ ...single, ...trial.other });
  await trial.sender.request('BEGIN', { transaction: 't' });
  for (const label of ['a', 'b']) await send(trial, label, trial.form.headers);
  for (const label of ['c', 'd']) await send(trial, label);
  await trial.broker.pass(520);
  await trial.settleAll(inbox, 'ACK', {}, 1100);
  const shown = inbox.messages.map(({ frame }) => [
    ...['user-id', 'correlation-id'].map((name) => frame.header(name)),
    frame.header('reply-to')?.slice(0, 19),
    frame.header('timestamp') === '1',
  ]);
  return [inbox.labels, pauses(inbox), shown];
};

/** How two receivers share the messages. */
const sharing: Scenario = async (trial) => {
  const inboxes = [await trial.subscribe(trial.other, 'first'), await trial.subscribe(trial.other, 'second')];
  for (const label of ['a', 'b', 'c', 'd']) await send(trial, label);
  return inboxes.map(({ labels }) => labels);
};

/** What a receiver finds that comes after some seconds. */
const storage: Scenario = async (trial) => {
  for (const label of ['a', 'b', 'c', 'd']) await send(trial, label);
  await trial.broker.pass(deletionMs);
  return (await trial.subscribe({ ...trial.other, ...(trial.isStream && { 'x-stream-offset': 'first' }) })).labels;
};

/** What is left in a stream, or in a queue that the probed SENDs have declared a stream. */
const browsing: Scenario = async (trial) => {
  const consumed = await storage(trial);
  const isQueue = /^(\/queue\/|A::)/.test(trial.other['destination']!);
  return [consumed, isQueue && (await trial.subscribe({ ...trial.other, browser: 'true' }, 'browser')).labels];
};

const overflow: Scenario = async (trial) => {
  const inbox = await trial.subscribe({ ...single, ...trial.other });
  const sent: unknown[] = [];
  for (const label of ['a', 'b', 'c', 'd']) sent.push(await attempt(send(trial, label)));
  return [sent, await attempt(trial.settleAll(inbox, 'ACK')), inbox.labels];
};

const rejectedSend: Scenario = async (trial) => {
  const inbox = await trial.subscribe({ ...manual, ...trial.other });
  await send(trial, 'a');
  await trial.settleAll(inbox, 'NACK');
  return [inbox.labels, await deadLetters(trial)];
};

/** Whether the RECEIPT comes before a sync of the disk can end, and whether the message can become a dead letter. */
const persistence: Scenario = async (trial) => {
  const rejected = await rejectedSend(trial);
  const sentMs = trial.broker.nowMs;
  await trial.sender.request('SEND', trial.probed);
  return [trial.broker.nowMs - sentMs < 1, rejected];
};

/** Whether a schedule keeps running. */
const jobRemoval: Scenario = async (trial) => {
  const destination = '/queue/repeated';
  const inbox = await trial.subscribe({ destination });
  await send(trial, 'job', { destination, AMQ_SCHEDULED_PERIOD: '400', AMQ_SCHEDULED_REPEAT: '2' });
  await trial.broker.pass(500);
  const id = trial.probed['scheduledJobId'] === '1' && {
    scheduledJobId: inbox.messages[0]!.frame.header('scheduledJobId')!,
  };
  await send(trial, 'command', { scheduledJobId: '999999', ...trial.probed, ...id });
  await trial.broker.pass(1000);
  return inbox.labels;
};

/** Whether a delayed message outlasts the removal of another period. Half a period is refused. */
const periodRemoval: Scenario = async (trial) => {
  const destination = '/queue/reminders';
  const inbox = await trial.subscribe({ destination });
  await send(trial, 'job', { destination, AMQ_SCHEDULED_DELAY: '400' });
  const outcome = await attempt(send(trial, 'command', trial.probed));
  await trial.broker.pass(500);
  return [outcome === 'refused', inbox.labels];
};

/** How many runs come within a second after the probed SEND, which may replace or remove a schedule. */
const naming: Scenario = async (trial) => {
  const inbox = await trial.subscribe(trial.other);
  // The probed frame must be the first one that is refused.
  await send(trial, 'a');
  await send(trial, 'b', { ...trial.form.headers, 'lockstep-schedule': 'report', AMQ_SCHEDULED_PERIOD: '200' });
  await send(trial, 'c');
  await trial.broker.pass(1000);
  return new Set(inbox.labels).size;
};

/** Whether a message with an alias keeps out a later message that has this alias as its key. */
const aliasing: Scenario = async (trial) => {
  await send(trial, 'a');
  await send(trial, 'b', { ...trial.form.headers, 'lockstep-key': 'a' });
  return (await trial.subscribe(trial.other)).labels;
};

/**
 * Whether a run comes within a minute. The zone's offset from UTC is not a whole hour, so it changes the minute of the
 * run.
 */
const zoning: Scenario = async (trial) => {
  const inbox = await trial.subscribe(trial.other);
  const minute = Math.floor(trial.broker.wallMs / 60_000);
  const minutes = [1, 2].map((later) => (minute + later) % 60);
  await send(trial, 'a', { ...trial.probed, AMQ_SCHEDULED_CRON: `${minutes.join()} * * * *` });
  await trial.broker.pass(61_000);
  return inbox.labels.length > 0;
};

const deliveryHeaders = (
  'reply-to user-id timestamp correlation-id transaction priority expires ttl expiration ' +
  'AMQ_SCHEDULED_DELAY AMQ_SCHEDULED_TIME AMQ_SCHEDULED_PERIOD AMQ_SCHEDULED_REPEAT AMQ_SCHEDULED_CRON ' +
  'duplicate-id lockstep-copy-of destination-type'
).split(' ');

export const sendProbes: Probes = {
  ...Object.fromEntries(deliveryHeaders.map((name) => [name, scenario(delivery)])),
  // Beside other cells, a RECEIPT could wait for a sync that they have caused.
  persistent: scenario(persistence, { isGlobal: true }),
  JMSXGroupID: scenario(sharing),
  JMSXGroupSeq: scenario(sharing),
  ACTION_START_TIME: scenario(periodRemoval, { isGlobal: true }),
  ACTION_END_TIME: scenario(periodRemoval, { isGlobal: true }),
  AMQ_SCHEDULER_ACTION: scenario(jobRemoval, { isGlobal: true }),
  scheduledJobId: scenario(jobRemoval, { isGlobal: true }),
  'lockstep-schedule': scenario(naming),
  'lockstep-unschedule': scenario(naming),
  'lockstep-key': scenario(delivery),
  'lockstep-key-action': scenario(delivery),
  'lockstep-key-alias': scenario(aliasing),
  'lockstep-time-zone': scenario(zoning),
  ...argumentProbes(overflow, rejectedSend, browsing, storage),
};

/** For the headers that have no effect anywhere. */
export const acceptance: Readonly<Record<'SEND' | 'SUBSCRIBE', Probe>> = {
  SEND: scenario((trial) => send(trial, 'a')),
  SUBSCRIBE: scenario(async (trial) => {
    await trial.subscribe(trial.probed);
  }),
};

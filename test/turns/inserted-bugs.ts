import type { SourceEdit } from '../mutants/mutant.ts';

/** A deliberate bug, and the events that must exceed their budgets because of it. */
interface Fault extends SourceEdit {
  readonly name: string;
  readonly shownBy: readonly string[];
}

const edge = 'core/src/edge';
const dispatch = 'core/src/master/dispatch';
const connection = 'stomp-server/src/connection';

/** Each of these bugs shows in events of its own, so they can share a run. */
export const faults: readonly Fault[] = [
  {
    name: 'all consumers of a pattern are added and ended in one turn',
    file: `${edge}/queues/multi-queue-subscriptions.ts`,
    from: 'turnBudget.spend(step.value);',
    to: '',
    shownBy: [
      'a pattern matches no queue',
      'a pattern matches all queues',
      'the node of that subscription attaches to a new master',
      'a subscription to all queues ends',
    ],
  },
  {
    name: 'a browser searches all queues in one turn',
    file: `${edge}/queues/local-copy-subscription.ts`,
    from: 'share.spend(message / deliveryCost);',
    to: '',
    shownBy: ['a browser matches all queues'],
  },
  {
    name: 'a list is read in one turn',
    file: 'kernel/src/turn-budget.ts',
    from: 'budget.spend(step.value);',
    to: '',
    shownBy: ['all subscriptions are listed'],
  },
  {
    name: 'each page reads the whole list',
    file: 'node/src/admin/paging.ts',
    from: 'if (query.readsAll !== true)',
    to: 'if (true)',
    shownBy: ['all queues are listed'],
  },
  {
    name: 'the first frame of every client is processed at once',
    file: `${connection}/frame-queue.ts`,
    from: 'if (clients.isSpent)',
    to: 'if (false)',
    shownBy: ['all clients send CONNECT', 'all clients subscribe'],
  },
  {
    name: 'frames wait behind connections that end',
    file: 'kernel/src/input-scheduler.ts',
    from: 'new TurnQueue(clock, 64)',
    to: 'this.frames',
    shownBy: ['a client sends while all others leave'],
  },
  {
    name: 'a backup reads all records in one turn',
    file: 'node/src/admin/backup-service.ts',
    from: 'await sleep(clock, 0);\n    const found',
    to: 'const found',
    shownBy: ['a backup is made'],
  },
  {
    name: 'a transaction copies all unacknowledged messages',
    file: `${edge}/queues/settlement-batch.ts`,
    from: '): PendingSettlements | null {\n    const action',
    to: ') { [...consumer.ledger.keys()].slice(); const action',
    shownBy: ['a transaction acknowledges one of all messages'],
  },
];

/**
 * The queue of the test is too short for the later bugs of this list to show without the first one, so they run
 * together.
 */
export const delayFaults: readonly Fault[] = [
  {
    name: 'every delayed message has an entry',
    file: `${dispatch}/delayed-messages.ts`,
    from: 'share: 1 / 32',
    to: 'share: 1',
    shownBy: [],
  },
  {
    name: 'all delayed messages are passed in one turn',
    file: `${dispatch}/message-picker.ts`,
    from: '!this.#ports.isDeliverable(found))',
    to: '!this.#ports.isDeliverable(found)) return cursorDecision.pass; if (false)',
    shownBy: ['a consumer finds only delayed messages'],
  },
  {
    name: 'all delayed messages become due in one turn',
    file: `${dispatch}/delayed-messages.ts`,
    from: 'entriesPerTurn = 2500',
    to: 'entriesPerTurn = Infinity',
    shownBy: ['all delayed messages become due'],
  },
];

const idle = ['subscriptions, rooms and queues lie idle'];

/** Each of these needs a run of its own. */
export const scans: readonly Fault[] = [
  {
    name: 'each pass of the master examines all queues',
    file: 'core/src/master/queues/queue-passes.ts',
    from: 'const all = this.#follower === null ?',
    to: 'const all = true ?',
    shownBy: idle,
  },
  {
    name: 'history and alarms read all queues',
    file: 'core/src/status-reader.ts',
    from: 'isFirst = false;',
    to: '',
    shownBy: idle,
  },
  {
    name: 'a pattern is compared with all names',
    file: 'core/src/model/destinations/name-map.ts',
    from: 'if (keys.length === 0)',
    to: 'if (true)',
    shownBy: ['a reader subscribes to one of all rooms', 'a pattern matches one of all queues'],
  },
];

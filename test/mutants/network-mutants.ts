import type { NetworkChoices } from '../simulation/networks/network-scenario.ts';
import type { Mutant, SourceEdit } from './mutant.ts';

const ownRoutes = 'federation/src/demand/own-routes.ts';
const masterLinks = 'federation/src/master-links.ts';
const commands = 'core/src/state/links/link-commands.ts';
const recovery = 'core/src/state/links/link-recovery.ts';
const local = 'core/src/master/links/local-broker.ts';
const incoming = 'core/src/master/links/transfers/transfer-writer.ts';

/** The last statement before a new master's links begin. */
const opening = 'local.connect(context.remoteDemand, (message) => unstored.send(message));';

const quiet: NetworkChoices = { shape: 'line', faults: [], intervention: null };
const failOvers: NetworkChoices = { shape: 'pair', faults: ['slowLink', 'kill'], intervention: null };
const smallQueues: NetworkChoices = { shape: 'pair', outage: { limit: 'queues', event: 'none' } };
const outages: NetworkChoices = { shape: 'pair', faults: ['slowLink', 'cutLink'], intervention: null };
const repairs: NetworkChoices = { shape: 'pair', faults: ['slowLink'], intervention: 'repair' };
const restores: NetworkChoices = { shape: 'pair', faults: [], intervention: 'restore' };

type NetworkMutant = Mutant & { readonly edits: readonly SourceEdit[] };

function broken(name: string, network: NetworkChoices, ...edits: readonly SourceEdit[]): NetworkMutant {
  return { name, network, edits };
}

/** Inserts code after the text. */
function after(file: string, text: string, code: string): SourceEdit {
  return { file, from: text, to: `${text} ${code}` };
}

/** Bugs in links between brokers. This module must not load the edited code. */
export const networkMutants: readonly NetworkMutant[] = [
  broken(
    'the forward queues have no share',
    { shape: 'pair', outage: { limit: 'store', event: 'none' } },
    after('core/src/master/limits/forward-limits.ts', 'fitsWindows(added: QueueAmounts): boolean {', 'return true;'),
  ),
  broken(
    'a full forward queue takes messages in transit',
    { shape: 'star', outage: { limit: 'drop-oldest', event: 'none' } },
    after(
      'core/src/master/limits/forward-limits.ts',
      'refusesTransit(queue: string, topic: string, size: number): boolean {',
      'return false;',
    ),
  ),
  broken(
    'an empty broker passes for its former cluster',
    { shape: 'pair', outage: { limit: 'wait', event: 'empty' } },
    after(local, 'get foundedAs(): number {', 'return 0;'),
  ),
  broken(
    'a collecting queue announces no demand',
    { shape: 'pair', outage: { limit: 'wait', event: 'none' } },
    after('core/src/state/declarations/declarations.ts', 'onlyCollects(queue: string): boolean {', 'return false;'),
  ),
  broken(
    'routes are not checked for loops',
    { ...quiet, shape: 'ring' },
    {
      file: 'federation/src/demand/demand-route.ts',
      from: 'return !path.includes(broker);',
      to: 'return true;',
    },
  ),
  broken('demand is not withdrawn', quiet, after(ownRoutes, 'endDemand(destination: string): void {', 'return;')),
  broken(
    'received topic messages are not recorded',
    { ...outages, intervention: 'release' },
    after('core/src/links/received-numbers.ts', 'add(number: number): boolean {', 'return true;'),
  ),
  broken(
    'the record of received topic messages is lost with the master',
    { ...failOvers, intervention: 'release' },
    after(local, 'state.links.changes = changes;', 'state.links.seen.clear();'),
  ),
  broken('a bound message is given to a local consumer', quiet, {
    file: commands,
    from: 'series.bind(this.#removeForLink(queue, creditKey));',
    to: `const copy = this.#removeForLink(queue, creditKey);
      series.bind(copy);
      this.#state.messages.retainShared(copy.position, copy.size);
      this.#putBack(copy, null);`,
  }),
  // A correct receiver asks again for a transfer that its log has dropped.
  broken(
    'the receiver accepts transfers out of order',
    quiet,
    { file: 'core/src/links/received-series.ts', from: 'number === received + 1', to: 'number > received' },
    after(incoming, 'receiveMessage(received: ReceivedTransfer): boolean {', 'if (received.number === 7) return true;'),
  ),
  broken(
    'a new master releases bound messages before their series has ended',
    failOvers,
    after(masterLinks, opening, 'for (const link of [...local.state.bound.keys()]) this.release(link);'),
  ),
  broken(
    'interests are lost with the master',
    failOvers,
    after(
      masterLinks,
      opening,
      `for (const { broker, host } of local.state.interests.groups())
        context.interests.endAll(broker, host, (changes) => local.propose({ type: 'interests', changes }));`,
    ),
  ),
  broken('the topics of a full queue resume one by one', smallQueues, {
    file: 'core/src/master/links/transfers/transfer-admission.ts',
    from: 'addressees!.includesThisBroker && isTopic(message.destination)',
    to: 'false',
  }),
  broken('a refused message waits behind its successor in a strict group', smallQueues, {
    file: 'core/src/master/dispatch/group-heads.ts',
    from: 'group?.takenBy === null',
    to: 'false',
  }),
  broken('a link that is down ends the interests behind it', outages, {
    file: 'federation/src/routing/interest-synchronizer.ts',
    from: 'return !durable && unreachableMs >= this.#holdMs;',
    to: 'return true;',
  }),
  broken('a restored broker keeps its incarnation', restores, {
    file: recovery,
    from: 'nextIncarnation(incarnation, nowMs)',
    to: 'incarnation',
  }),
  broken(
    'a series continues with a restored broker',
    restores,
    after(
      'federation/src/protocol/outgoing-messages.ts',
      'mustEnd(series: BoundSeries<BoundMessage>, peer: LinkedBroker): boolean {',
      'return false;',
    ),
  ),
  broken('a message never returns to a broker on its path', quiet, {
    file: 'federation/src/routing/message-router.ts',
    from: 'if (visits === 0)',
    to: 'if (visits > 0) return Infinity; else',
  }),
  broken('new credit of a link resumes no queue', quiet, {
    file: 'federation/src/demand/demand-exchange.ts',
    from: 'remoteDemand.resume(creditKey, name);',
    to: '',
  }),
  broken('non-persistent messages overtake those that are being bound', quiet, {
    file: masterLinks,
    from: 'local.forwards.isBinding(name)',
    to: 'false',
  }),
  broken(
    'a link does not return to the topic messages that it has passed over',
    { ...outages, shape: 'ring' },
    {
      file: 'federation/src/topics/forward-cursor.ts',
      from: 'this.#from = Math.min(this.#from, first.position);',
      to: ';',
    },
  ),
  broken('a message that a filter stops is kept', quiet, {
    file: 'core/src/state/links/replicated-link-state.ts',
    from: 'return isKnown &&',
    to: 'return false &&',
  }),
  broken('topic copies that return from a series are deleted', outages, {
    file: commands,
    from: "addForward(this.#state, item.forward!, reason === 'message' ? 'oversized' : 'returned');",
    to: ';',
  }),
  broken(
    'a topic copy for one link ends the forward for all brokers',
    { ...quiet, shape: 'star' },
    {
      file: 'core/src/state/links/forward-queues.ts',
      from: 'for (const [broker] of copy.to) {',
      to: 'for (const broker of state.messages.directory.forwardQueues.keys()) {',
    },
  ),
  broken('a forwarded message counts as acknowledged', quiet, {
    file: commands,
    from: "item.destination, 'forwarded'",
    to: "item.destination, 'acknowledged'",
  }),
  broken('a link drops the mark of a redelivery', quiet, {
    file: 'core/src/master/links/transfers/transfer-reader.ts',
    from: 'const wasReturned = ',
    to: 'const wasReturned = false && ',
  }),
  broken('a received non-persistent message does not wait for the stored ones', quiet, {
    file: 'core/src/master/links/topics/unstored-messages.ts',
    from: 'Math.max(this.#lastStoredPosition, this.#lastInterestPosition)',
    to: 'this.#lastInterestPosition',
  }),
  broken('a repair does not mark the messages that a lost entry may have sent', repairs, {
    file: recovery,
    from: '#markQueued(before: number, isExempt: (queue: string) => boolean): void {',
    to: '#markQueued(before: number, isExempt: (queue: string) => boolean): void { return;',
  }),
  broken('a repair gives new numbers to messages in transfer', repairs, {
    file: commands,
    from: 'if (this.recovery.isActive)',
    to: 'if (position < 0)',
  }),
];

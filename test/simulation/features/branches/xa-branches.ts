import type { Frame } from '@lockstep/stomp-server/codec';

import { History } from '../../../history/history.ts';
import { idOf } from '../../sim-workload.ts';
import type { ProducerScript } from '../../sim-workload.ts';
import { duplicateIdHeader, numberOf, startClient, startProducer } from '../feature.ts';
import type { Feature, FeatureContext } from '../feature.ts';
import { FeatureConsumer } from '../feature-consumer.ts';
import { Joiner } from './joiner.ts';
import { invoices, journal, notices, orders, Relay, resultsOf, streamDeclaration } from './relay.ts';
import { TransactionManager } from './transaction-manager.ts';

/**
 * Relays turn orders into messages for a queue, a topic and a stream, with two-phase commit. Each order gets exactly one
 * row in the manager's database, and only the messages of that row's branch arrive, once.
 */
export class XaBranches implements Feature {
  readonly #byDestination: ReadonlyMap<string, History> = new Map(
    [invoices, notices, journal].map((destination) => [destination, new History()]),
  );
  readonly histories: readonly History[] = [...this.#byDestination.values()];
  readonly #manager: TransactionManager;
  readonly #joiner: Joiner;
  readonly #relays: readonly Relay[];
  readonly #consumers: readonly FeatureConsumer[];
  readonly #streamOffsets = new Set<string>();
  #producer: ProducerScript | null = null;

  constructor(context: FeatureContext) {
    const manager = new TransactionManager(context, (xid) => this.#expectResults(xid));
    this.#manager = startClient(context, 'manager', manager);
    const joiner = startClient(context, 'joiner', new Joiner(context, () => manager.isDraining));
    this.#joiner = joiner;
    this.#relays = ['relay1', 'relay2'].map((name) =>
      startClient(context, name, new Relay(context, name, manager, joiner)),
    );
    const consume = (destination: string) => ({ destination, history: this.#byDestination.get(destination)! });
    this.#consumers = [
      FeatureConsumer.start(context, 'invoices', { ...consume(invoices), isOnlyConsumer: true }),
      FeatureConsumer.start(context, 'notices', {
        ...consume(notices),
        isOnlyConsumer: true,
        headers: [['activemq.subscriptionName', 'notices']],
        connectHeaders: [['client-id', 'notices']],
        // The subscriber is not owed the messages from before its subscription.
        onSubscribed: () => this.#startOrders(context),
      }),
      FeatureConsumer.start(context, 'journal', {
        destination: journal,
        history: null,
        headers: [streamDeclaration, ['x-stream-offset', 'first']],
        holdMs: [0],
        check: (frame) => this.#readJournal(frame),
      }),
    ];
  }

  close(): void {
    this.#manager.isDraining = true;
    for (const consumer of this.#consumers) consumer.isDraining = true;
    this.#producer?.close();
  }

  get missing(): string | null {
    if (this.#producer?.done === false) return 'the producer of orders still waits for receipts';
    if (this.#manager.rows.size < (this.#producer?.sent ?? 0)) return 'an order has no result';
    if (!this.#manager.isIdle) return 'a branch is not finished';
    return this.histories.every(({ isComplete }) => isComplete) ? null : 'a message of a committed branch is missing';
  }

  get errors(): readonly string[] {
    return [this.#manager, this.#joiner, ...this.#relays, ...this.#consumers, this.#producer].flatMap(
      (one) => one?.errors ?? [],
    );
  }

  get seen(): Readonly<Record<string, number>> {
    const sum = (count: 'repetitions' | 'joinedVotes' | 'lostParts'): number =>
      this.#relays.reduce((total, relay) => total + relay[count], 0);
    return {
      ...this.#manager.seen,
      'orders handed back by a rollback': sum('repetitions'),
      'branches prepared over two connections': sum('joinedVotes'),
      'branches that have lost a part': sum('lostParts'),
    };
  }

  #startOrders(context: FeatureContext): void {
    if (this.#manager.isDraining) return;
    const hasGroups = context.random.fork('groups').chance(0.4);
    this.#producer = startProducer(context, 'order', {
      destination: orders,
      messages: 60,
      history: { sent() {}, confirmed() {} },
      headersOf: (id) => [
        duplicateIdHeader(id),
        ...(hasGroups ? [['JMSXGroupID', `g${numberOf(id) % 5}`] as const] : []),
      ],
    });
  }

  #expectResults(xid: string): void {
    for (const [destination, id] of resultsOf(xid)) {
      const history = this.#byDestination.get(destination)!;
      history.sent(id);
      history.confirmed(id);
    }
  }

  /** The reader begins at the first message after each reconnect, so only a new offset counts as a delivery. */
  #readJournal(frame: Frame): null {
    const offset = frame.header('x-stream-offset')!;
    if (this.#streamOffsets.has(offset)) return null;
    this.#streamOffsets.add(offset);
    this.#byDestination.get(journal)!.delivered({ id: idOf(frame), consumer: 'journal', isMarked: false });
    return null;
  }
}

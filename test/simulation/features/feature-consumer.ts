import type { Frame } from '@lockstep/stomp-server/codec';

import type { History } from '../../history/history.ts';
import { isExpectedRefusal } from '../sim-client.ts';
import type { ClientScript, SimClient } from '../sim-client.ts';
import { deliveryOf, idOf } from '../sim-workload.ts';
import { startClient } from './feature.ts';
import type { FeatureContext } from './feature.ts';

export interface FeatureConsumerOptions {
  readonly destination: string;
  /** Null if `check` records the messages itself. */
  readonly history: History | null;
  /** Additional headers of SUBSCRIBE. */
  readonly headers?: readonly (readonly [string, string])[];
  readonly connectHeaders?: readonly (readonly [string, string])[];
  /** No other client consumes these messages. After an ACK has its receipt, the message must not arrive again. */
  readonly isOnlyConsumer?: boolean;
  /** An exception to `isOnlyConsumer`: an operator may have taken back the ACK of this message. */
  readonly mayReturn?: (id: string) => boolean;
  /** Some messages are acknowledged in transactions. */
  readonly transactions?: boolean;
  /** Delays before a message is settled, in milliseconds; one is selected for each message. */
  readonly holdMs?: readonly number[];
  /** Times for which the client stays disconnected, in milliseconds. */
  readonly awayMs?: readonly number[];
  /** Checks each MESSAGE before it is settled. Returns an error, or null. */
  readonly check?: (frame: Frame, connection: number) => string | null;
  /**
   * Replaces the ACK. Returns true if the message needs no ACK, because it was settled in another way or must stay
   * unsettled.
   */
  readonly settle?: (client: SimClient, frame: Frame) => boolean;
  readonly onSubscribed?: () => void;
  /** Called for all RECEIPTs, also for those of frames that `settle` has sent. */
  readonly onReceipt?: (client: SimClient, frame: Frame) => void;
}

const disconnectChance = 0.02;

/**
 * A consumer with `client-individual` acknowledgements. It sometimes disconnects without notice, and then connects to
 * any node.
 */
export class FeatureConsumer implements ClientScript {
  readonly connectHeaders: readonly (readonly [string, string])[];
  readonly errors: string[] = [];
  readonly #name: string;
  readonly #context: FeatureContext;
  readonly #options: FeatureConsumerOptions;
  readonly #random: FeatureContext['random'];
  #connections = 0;
  /** The owner of a group gets an ERROR if the lease of its node expires. */
  #hasHadGroup = false;
  #frames = 0;
  /** The messages of pending ACKs, by receipt. */
  readonly #acknowledging = new Map<string, string>();
  readonly #acknowledged = new Set<string>();
  /** The consumer no longer disconnects, and settles messages without delay. */
  isDraining = false;
  subscribed = false;
  /** Number of reconnects after the first subscription. */
  reconnects = 0;
  received = 0;

  constructor(context: FeatureContext, name: string, options: FeatureConsumerOptions) {
    [this.#context, this.#name, this.#options] = [context, name, options];
    this.#random = context.random.fork(name);
    this.connectHeaders = options.connectHeaders ?? [];
  }

  static start(context: FeatureContext, name: string, options: FeatureConsumerOptions): FeatureConsumer {
    return startClient(context, name, new FeatureConsumer(context, name, options));
  }

  connected(client: SimClient): void {
    this.#connections++;
    this.#acknowledging.clear();
    if (this.subscribed) this.reconnects++;
    client.send('SUBSCRIBE', [
      ['id', '0'],
      ['destination', this.#options.destination],
      ['ack', 'client-individual'],
      ['receipt', 'subscribed'],
      // Frequent disconnects would turn messages into dead letters.
      ['max-deliveries', '0'],
      ...(this.#options.headers ?? []),
    ]);
  }

  frame(client: SimClient, frame: Frame): void {
    if (frame.command === 'ERROR') this.#error(frame.header('message') ?? '');
    if (frame.command === 'RECEIPT') this.#receipted(frame.header('receipt-id') ?? '');
    if (frame.command === 'RECEIPT') this.#options.onReceipt?.(client, frame);
    if (frame.command === 'MESSAGE') this.#receive(client, frame);
  }

  disconnected(): void {
    this.#connections++;
  }

  #receive(client: SimClient, frame: Frame): void {
    const { history, isOnlyConsumer, check, awayMs = [0, 0, 500, 3000], holdMs = [0, 0, 50, 800] } = this.#options;
    this.received++;
    this.#hasHadGroup ||= frame.header('JMSXGroupID') !== undefined;
    // A broker that returns to the same backup twice gives the same message-ids to other messages.
    const message = `${frame.header('message-id')} (${idOf(frame)})`;
    const problem = check?.(frame, this.#connections) ?? null;
    if (problem !== null) this.errors.push(`${this.#name}: ${problem}`);
    if (isOnlyConsumer === true && this.#acknowledged.has(message) && this.#options.mayReturn?.(idOf(frame)) !== true)
      this.errors.push(`${this.#name}: message ${message} was delivered again after the receipt of its ACK`);
    history?.delivered(deliveryOf(frame, `${this.#name} (${this.#connections})`));
    if (!this.isDraining && this.#random.chance(disconnectChance)) {
      client.drop(this.#random.pick(awayMs));
      return;
    }
    this.#schedule(client, this.#random.pick(holdMs), () => {
      if (this.#options.settle?.(client, frame) !== true) this.#acknowledge(client, frame, message);
    });
  }

  #acknowledge(client: SimClient, frame: Frame, message: string): void {
    const receipt = `a${++this.#frames}`;
    const ack = ['id', frame.header('ack') ?? ''] as const;
    this.#acknowledging.set(receipt, message);
    if (this.#options.transactions !== true || this.#random.chance(0.7)) {
      client.send('ACK', [ack, ['receipt', receipt]]);
      return;
    }
    const transaction = ['transaction', receipt] as const;
    client.send('BEGIN', [transaction]);
    client.send('ACK', [ack, transaction]);
    this.#schedule(client, this.#random.pick([0, 300]), () =>
      client.send('COMMIT', [transaction, ['receipt', receipt]]),
    );
  }

  #receipted(receipt: string): void {
    const message = this.#acknowledging.get(receipt);
    if (message !== undefined) this.#acknowledged.add(message);
    if (receipt !== 'subscribed' || this.subscribed) return;
    this.subscribed = true;
    this.#options.onSubscribed?.();
  }

  /** Runs the action after the delay unless the connection has ended by then. */
  #schedule(client: SimClient, waitMs: number, action: () => void): void {
    const connection = this.#connections;
    this.#context.clients.clock.setTimer(this.isDraining ? 0 : waitMs, () => {
      if (client.open && this.#connections === connection) action();
    });
  }

  /** The broker may refuse a COMMIT after a lease has expired. */
  #error(message: string): void {
    if (this.#hasHadGroup && message.includes('has lost its message groups')) return;
    if (!isExpectedRefusal(message)) this.errors.push(`${this.#name}: ${message}`);
  }
}

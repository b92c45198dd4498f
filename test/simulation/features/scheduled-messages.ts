import type { Frame } from '@lockstep/stomp-server/codec';

import type { History } from '../../history/history.ts';
import type { SimClient } from '../sim-client.ts';
import { idOf } from '../sim-workload.ts';
import type { ProducerScript } from '../sim-workload.ts';
import { numberOf, duplicateIdHeader, startProducer } from './feature.ts';
import type { Feature, FeatureContext } from './feature.ts';
import { FeatureConsumer } from './feature-consumer.ts';

interface Schedule {
  readonly delayMs: number;
  readonly periodMs: number;
  /** How often the message must arrive. */
  readonly times: number;
}

const schedules: readonly Schedule[] = [
  { delayMs: 400, periodMs: 0, times: 1 },
  { delayMs: 2500, periodMs: 0, times: 1 },
  { delayMs: 300, periodMs: 700, times: 4 },
  { delayMs: 0, periodMs: 0, times: 1 },
];
/** Maximum rate of the broker's clock relative to real time, with the drift of its node's clock. */
const clockRateMax = 1.102;
const nackDelayMs = 600;
const nackReceiptPrefix = 'back ';
/** A new master's time may be ahead of the last master's by their drift since the last synchronisation. */
const marginMs = 150;
/**
 * A delay counts from the time of the producer's node, which is behind the master's by the transit of the master's last
 * report (up to 300 ms on a slow link, and 250 ms for a retransmission) and by 100 ms of drift. A message may be early by
 * the lag that is measured when it is sent, but not by more than this.
 */
const timeLagMaxMs = 650;

function scheduleOf(id: string): Schedule {
  return schedules[numberOf(id) % schedules.length]!;
}

/**
 * A message that was returned with a delay. Until the NACK has its receipt, it may have been lost with its connection,
 * so early redeliveries do not count as errors.
 */
interface DelayedNack {
  readonly untilMs: number;
  isReceipted: boolean;
  /** The maximum time by which a redelivery was early. */
  earlyMs: number;
}

/**
 * Messages with a delay or a repetition, and messages that are returned with a delay. None may arrive early, and each
 * must arrive the right number of times, also after a change of master.
 */
export class ScheduledMessages implements Feature {
  readonly histories: readonly History[] = [];
  readonly #clock: FeatureContext['clients']['clock'];
  readonly #consumers: readonly FeatureConsumer[];
  readonly #producer: ProducerScript;
  /** The time at which each message was first sent, less the lag of the nodes' time. */
  readonly #sentAt = new Map<string, { readonly ms: number; readonly timeJumps: number }>();
  readonly #receipted = new Set<string>();
  /** The message-ids of the deliveries of each message. */
  readonly #received = new Map<string, Set<string>>();
  /** By message-id. */
  readonly #delayedNacks = new Map<string, DelayedNack>();
  readonly #problems: string[] = [];
  readonly #timeJumps: () => number;
  readonly #masterships: () => number;
  /** The mastership in which each message first arrived. */
  readonly #firstMastership = new Map<string, number>();
  /** Number of repeated messages that one master began and another continued. */
  #continuedByNextMaster = 0;

  constructor(context: FeatureContext) {
    this.#clock = context.clients.clock;
    this.#timeJumps = context.timeJumps;
    this.#masterships = context.masterships;
    const destination = '/queue/later';
    this.#consumers = ['later1', 'later2'].map((name) =>
      FeatureConsumer.start(context, name, {
        destination,
        history: null,
        check: (frame) => this.#check(frame),
        settle: (client, frame) => this.#nackWithDelay(client, frame),
        onReceipt: (_client, frame) => this.#nackReceipted(frame.header('receipt-id') ?? ''),
      }),
    );
    const history = {
      sent: (id: string) => {
        if (this.#sentAt.has(id)) return;
        const ms = this.#clock.monotonicMs() - Math.min(context.timeLagMs(), timeLagMaxMs);
        this.#sentAt.set(id, { ms, timeJumps: context.timeJumps() });
      },
      confirmed: (id: string) => {
        this.#receipted.add(id);
      },
    };
    this.#producer = startProducer(context, 'later', { destination, history, headersOf, messages: 100 });
  }

  #check(frame: Frame): string | null {
    const id = idOf(frame);
    const messageId = frame.header('message-id') ?? '';
    const received = this.#received.getOrInsertComputed(id, () => new Set());
    const { delayMs, periodMs, times } = scheduleOf(id);
    const isNew = !received.has(messageId);
    const sent = this.#sentAt.get(id);
    const dueMs = (sent?.ms ?? Infinity) + (delayMs + received.size * periodMs) / clockRateMax;
    received.add(messageId);
    const mastership = this.#masterships();
    if ((this.#firstMastership.get(id) ?? mastership) !== mastership) this.#continuedByNextMaster++;
    this.#firstMastership.set(id, mastership);
    if (received.size > times) return `${id} arrived ${received.size} times instead of ${times}`;
    // After a jump, a master's clock may be ahead.
    if (sent?.timeJumps !== this.#timeJumps()) return null;
    const nowMs = this.#clock.monotonicMs();
    const nack = this.#delayedNacks.get(messageId);
    if (nack !== undefined) {
      nack.earlyMs = Math.max(nack.earlyMs, nack.untilMs - nowMs);
      if (nack.isReceipted) this.#checkDelay(messageId, nack);
    }
    return isNew && dueMs - nowMs > marginMs ? `${id} arrived ${Math.round(dueMs - nowMs)} ms early` : null;
  }

  #checkDelay(messageId: string, { earlyMs }: DelayedNack): void {
    if (earlyMs > marginMs)
      this.#problems.push(`${messageId}, returned with a delay, arrived ${Math.round(earlyMs)} ms early`);
  }

  #nackReceipted(receipt: string): void {
    if (!receipt.startsWith(nackReceiptPrefix)) return;
    const messageId = receipt.slice(nackReceiptPrefix.length);
    const nack = this.#delayedNacks.get(messageId);
    if (nack === undefined) return;
    nack.isReceipted = true;
    this.#checkDelay(messageId, nack);
  }

  /** Returns some of the messages without a schedule, with a delay. */
  #nackWithDelay(client: SimClient, frame: Frame): boolean {
    const id = idOf(frame);
    const messageId = frame.header('message-id') ?? '';
    if (scheduleOf(id) !== schedules.at(-1) || this.#delayedNacks.has(messageId)) return false;
    const untilMs = this.#clock.monotonicMs() + nackDelayMs / clockRateMax;
    this.#delayedNacks.set(messageId, { untilMs, isReceipted: false, earlyMs: 0 });
    client.send('NACK', [
      ['id', frame.header('ack') ?? ''],
      ['action', 'delay'],
      ['delay', String(nackDelayMs)],
      ['receipt', `${nackReceiptPrefix}${messageId}`],
    ]);
    return true;
  }

  close(): void {
    for (const consumer of this.#consumers) consumer.isDraining = true;
    this.#producer.close();
  }

  get missing(): string | null {
    if (!this.#producer.done) return 'the producer of scheduled messages still waits for receipts';
    for (const id of this.#receipted) {
      const received = this.#received.get(id)?.size ?? 0;
      if (received < scheduleOf(id).times)
        return `${id} has arrived ${received} times instead of ${scheduleOf(id).times}`;
    }
    return null;
  }

  get errors(): readonly string[] {
    return [...this.#problems, ...this.#producer.errors, ...this.#consumers.flatMap(({ errors }) => errors)];
  }

  get seen(): Readonly<Record<string, number>> {
    let repeated = 0;
    for (const received of this.#received.values()) if (received.size > 1) repeated++;
    return {
      'scheduled messages delivered several times': repeated,
      'schedules continued by another master': this.#continuedByNextMaster,
      'messages returned with a delay': this.#delayedNacks.size,
    };
  }
}

function headersOf(id: string): (readonly [string, string])[] {
  const { delayMs, periodMs, times } = scheduleOf(id);
  if (delayMs === 0) return [duplicateIdHeader(id)];
  const repeat = [
    ['AMQ_SCHEDULED_PERIOD', String(periodMs)],
    ['AMQ_SCHEDULED_REPEAT', String(times - 1)],
  ] as const;
  return [duplicateIdHeader(id), ['AMQ_SCHEDULED_DELAY', String(delayMs)], ...(times > 1 ? repeat : [])];
}

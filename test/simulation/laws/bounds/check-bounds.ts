import { hostOf, isNamedQueue, plainName } from '@lockstep/kernel';
import type { BrokerNode } from '@lockstep/node';

import { shapeOf } from '../law-check.ts';
import type { Backstage } from '../backstage.ts';
import type { LawCheck, Scene } from '../law-check.ts';
import type { LawPeer } from '../law-peer.ts';
import { fillPlaceholders } from '../placeholders.ts';
import { ordinaryUser, fuzzUsers } from '../run.ts';
import type { Habit, Repetition } from '../run.ts';
import { Callers, errorOf, messagesOf } from './callers.ts';
import { ownNames, quietHost } from './repetition.ts';

type Replica = BrokerNode['broker']['replica'];

/**
 * The most rounds of all habits of a run together. Empty messages need half of these rounds to fill the small machine's
 * memory.
 */
const roundsMax = 2000;
/** The nodes measure their disks once a second. */
const diskCheckMs = 1100;
/** Large messages need half of this time to fill the disk. */
const habitsMs = 24_000;
/** A fuzz client that a full queue blocks gives up soon. */
const fuzzPatienceMs = 200;
const workCount = 4;
/** The drawn delays are shorter. */
const dueMs = 1600;
/** `AMQ_SCHEDULED_TIME` is also drawn with a later time, which no run reaches. */
const neverDueMs = 3_900_000_000_000;

/** The law of bounds. It acts after the steps of a run that has a `repetition`. */
export function checkBounds(scene: Scene, stage: Backstage): LawCheck {
  const { repetition } = scene.run;
  return repetition === undefined ? {} : { act: () => new BoundsTrial(scene, stage, repetition).play() };
}

/**
 * The size of all that a node keeps for clients, as its snapshot shows it. Memory needs more. The accounts of empty
 * queues are left out: they level off at a number that no run reaches.
 */
function keptBytes(replica: Replica): number {
  let bytes = 0;
  for (const chunk of replica.snapshot()) bytes += chunk.length;
  for (const name of replica.state.accounts.all.keys()) bytes -= name.length + 14;
  return bytes;
}

class BoundsTrial {
  readonly #scene: Scene;
  readonly #stage: Backstage;
  readonly #plan: Repetition;
  readonly #callers: Callers;
  #round = 0;
  /** What the brokers kept after the last rounds. */
  #size = 0;

  constructor(scene: Scene, stage: Backstage, plan: Repetition) {
    this.#scene = scene;
    this.#stage = stage;
    this.#plan = plan;
    this.#callers = new Callers(scene, stage);
  }

  async play(): Promise<void> {
    await this.#addWork(workCount, 1000);
    this.#measure();
    for (const habit of this.#plan.habits) {
      if (this.#scene.nowMs >= habitsMs) break;
      if (!(await this.#repeat(habit))) continue;
      if (this.#plan.machine.diskBytes < 100 * this.#size) await this.#stage.pass(2 * diskCheckMs);
      this.#checkMemory();
      await this.#probe(quietHost, this.#mustLeaveRoom());
    }
    // Lets the delayed messages of the fuzz clients become due before the last checks.
    await this.#stage.pass(dueMs);
    await this.#probe(this.#plan.host, false);
    await this.#work();
    await this.#drain();
  }

  get #replicas(): readonly Replica[] {
    return this.#scene.brokers.map((broker) => this.#scene.nodes(broker)[0]!.broker.replica);
  }

  /** Returns the growth since the last call. */
  #measure(): number {
    const before = this.#size;
    this.#size = this.#replicas.reduce((sum, replica) => sum + keptBytes(replica) + replica.storeBytes, 0);
    return this.#size - before;
  }

  /**
   * Repeats a habit as long as that makes the brokers keep more data, and uses most of the remaining rounds for it.
   * Returns false if the brokers have kept next to nothing.
   */
  async #repeat(habit: Habit): Promise<boolean> {
    const first = this.#round;
    let [batches, error] = [0, ''];
    const last = first + 0.7 * (roundsMax - first);
    for (let rounds = 4; this.#round < last && this.#scene.nowMs < habitsMs; rounds = Math.min(400, 3 * rounds)) {
      // Limits the pace of the rounds, because a disk that fills within a second is the subject of other tests.
      const bytes = habit.frames.reduce(
        (sum, { headers, padding = 0 }) =>
          sum + (padding + JSON.stringify(headers).length) * (1 + (Number(headers['AMQ_SCHEDULED_REPEAT']) || 0)),
        0,
      );
      const paced = Math.ceil(this.#plan.machine.diskBytes / 12 / bytes);
      error = (await this.#sendRounds(habit, Math.min(rounds, paced))) ?? '';
      await this.#stage.pass(rounds >= paced ? diskCheckMs : 20);
      if (this.#measure() < 8 * Math.min(rounds, paced)) break;
      batches++;
    }
    const frames = habit.frames.map(
      ({ command, headers, padding }) => `${command} ${JSON.stringify(headers)} ${padding ?? ''}`,
    );
    const text = `${habit.broker} ${JSON.stringify(habit.headers)}, ${this.#round - first} times: ${frames.join('; ')} ${error}`;
    this.#stage.trace(text.replace(/x{50,}/g, (long) => `(${long.length} x)`));
    this.#stage.count(error === '' ? 'habit: accepted' : batches > 0 ? 'habit: stopped' : 'habit: refused');
    return batches > 1;
  }

  /** Returns the ERROR, if there is one. */
  async #sendRounds({ broker, headers, frames }: Habit, rounds: number): Promise<string | undefined> {
    const peer = await this.#callers.connect({ user: fuzzUsers[0]!, broker, host: this.#plan.host }, headers);
    const known = { ofConnection: [], ofUser: () => [], mark: 'none', queues: null };
    for (let left = rounds; left > 0 && peer.isOpen; left--) {
      const n = String(this.#round++);
      for (const { command, headers, padding = 0 } of frames) {
        const numbered = Object.entries(headers).map(([name, value]) => [name, value.replaceAll('{n}', n)]);
        peer.send(command, fillPlaceholders(Object.fromEntries(numbered), known), '.'.repeat(padding));
      }
    }
    await this.#callers.ask(peer, 'DISCONNECT', {}, '', fuzzPatienceMs);
    peer.close();
    return errorOf(peer);
  }

  #checkMemory(): void {
    const { memoryBytes, heapBytes } = this.#plan.machine;
    for (const replica of this.#replicas) {
      const rule = 'memory levels off, or the clients are refused';
      // The default limit is half of the memory. Dead letters and the like are never refused, and need some more.
      if (replica.indexBytes > 0.6 * memoryBytes) this.#report(rule, 'the account', `${replica.indexBytes} bytes`);
      const kept = keptBytes(replica);
      if (kept > memoryBytes / 2 + heapBytes) this.#report(rule, 'the state', `its snapshot has ${kept} bytes`);
    }
  }

  /** Only the ordinary queues of a host without a limit may take the room of others. */
  #mustLeaveRoom(): boolean {
    const { virtualHosts = [] } = this.#scene.run.settings.paris;
    if (virtualHosts.some((one) => one['name'] === this.#plan.host && 'maxBytes' in one)) return true;
    const { indexBytes, storeBytes, streamUsage } = this.#replicas[0]!;
    const { memoryBytes, diskBytes } = this.#plan.machine;
    return (
      indexBytes - streamUsage.indexBytes < memoryBytes / 16 && storeBytes - streamUsage.storeBytes < diskBytes / 32
    );
  }

  /** An ordinary client sends itself a message, and a delayed one. */
  async #probe(host: string, needsRoom: boolean): Promise<void> {
    const peer = await this.#connect(host);
    const sends = [{ destination: ownNames.probe }, { destination: '/temp-topic/probe', AMQ_SCHEDULED_DELAY: '1' }];
    for (const [index, headers] of sends.entries()) {
      const error =
        (await this.#callers.ask(peer, 'SUBSCRIBE', { id: String(index), destination: headers.destination })) ??
        (await this.#callers.ask(peer, 'SEND', headers, 'probe'));
      if (error !== null) {
        if (needsRoom) this.#report('streams, and hosts with a limit, leave room for others', error, `in ${host}`);
        break;
      }
      if (!(await this.#callers.until(peer, () => messagesOf(peer).length > index)))
        this.#report('the confirmed messages of others arrive', headers.destination, `in ${host}`);
    }
    await this.#callers.ask(peer, 'DISCONNECT', {});
    peer.close();
  }

  /** Sends until the first refusal. */
  async #addWork(count: number, bytes: number): Promise<void> {
    const peer = await this.#connect(this.#plan.host);
    for (let i = 0; i < count; i++) peer.send('SEND', { destination: ownNames.work }, '.'.repeat(bytes));
    await this.#callers.ask(peer, 'DISCONNECT', {});
    peer.close();
  }

  /** A worker acknowledges each message and sends a smaller one in one transaction, the first time to the same queue. */
  async #work(): Promise<void> {
    const { destinations = [] } = this.#scene.run.settings.paris;
    // The worker's queue first takes the little room that the fuzz clients have left, unless a policy limits its
    // messages.
    if (!destinations.some((one) => one['match'] === ownNames.work && 'maxMessages' in one))
      for (const bytes of [1000, 100, 0]) await this.#addWork(12, bytes);
    const peer = await this.#connect(this.#plan.host);
    const transaction = { transaction: 't' };
    let error = await this.#callers.ask(peer, 'SUBSCRIBE', {
      id: '1',
      destination: ownNames.work,
      ack: 'client-individual',
    });
    for (let i = 0; i < workCount && error === null; i++) {
      if (!(await this.#callers.until(peer, () => messagesOf(peer).length > i))) error = 'no MESSAGE';
      else {
        peer.send('BEGIN', transaction);
        peer.send('ACK', { id: messagesOf(peer)[i]!.headers['ack']!, ...transaction });
        peer.send(
          'SEND',
          { destination: i === 0 ? ownNames.work : ownNames.done, ...transaction },
          '.'.repeat(i === 0 ? 1000 : 300),
        );
        error = await this.#callers.ask(peer, 'COMMIT', transaction);
      }
    }
    if (error !== null) this.#report('workers can drain an ordinary queue', error, 'a transaction that frees room');
    peer.close();
  }

  async #drain(): Promise<void> {
    const { host } = this.#plan;
    const { queues } = this.#replicas[0]!.state;
    const filled = [...queues.values()].filter(
      ({ name, list, isStream }) => isNamedQueue(name) && hostOf(name) === host && list.length > 0 && !isStream,
    );
    // Schedules and links can bring further messages, so only the present ones must leave.
    const last = filled.map(({ list }) => list.lastPosition);
    const findLeft = (): string | undefined =>
      filled.find(({ list }, i) => {
        let isFound = list.findFrom(0);
        while (isFound && list.notBeforeMs >= neverDueMs) isFound = list.findFrom(list.position + 1);
        return isFound && list.position <= last[i]!;
      })?.name;
    const peer = await this.#connect(host);
    const error = await this.#callers.ask(peer, 'SUBSCRIBE', { id: '1', destination: '/queue/>' });
    const waitMs = 5000 + Math.max(0, ...filled.map(({ name, list }) => this.#rateLimitedMs(name, list.length)));
    if (!(await this.#callers.until(peer, () => findLeft() === undefined, waitMs)))
      this.#report('workers can drain an ordinary queue', error ?? 'messages stay', plainName(findLeft()!));
    peer.close();
  }

  /** The time that the queue's `rateLimit` prescribes for this many deliveries; 0: it has no such limit. */
  #rateLimitedMs(queue: string, deliveries: number): number {
    const { rateLimit, rateLimitPeriod } = this.#scene.nodes('paris')[0]!.broker.edge.policyOf(queue);
    return Math.ceil(deliveries / rateLimit) * rateLimitPeriod;
  }

  #connect(host: string): Promise<LawPeer> {
    return this.#callers.connect({ user: ordinaryUser, broker: 'paris', host });
  }

  #report(rule: string, what: string, detail: string): void {
    this.#scene.report({ rule, shape: shapeOf(what), detail: `${what}: ${detail}` });
  }
}

import type { Backstage } from '../backstage.ts';
import type { LawCheck, Message, Peer, Scene } from '../law-check.ts';
import type { LawPeer } from '../law-peer.ts';
import { operator } from '../run.ts';
import type { Headers, Step } from '../run.ts';
import { GapOperator } from './gap-operator.ts';
import { Reader } from './reader.ts';
import { colours, queues, sourceTopics, topics } from './steps.ts';
import type { GapStep, ReaderPlan, SendStyle } from './steps.ts';
import { Timeline } from './timeline.ts';

const receiptWaitMs = 500;
const headersOf: Partial<Record<SendStyle, Headers>> = {
  transaction: { transaction: 't' },
  expiring: { ttl: '200' },
  delayed: { AMQ_SCHEDULED_DELAY: '200' },
};
const lastPolicies = [
  { host: '*', match: '/queue/>', stream: true },
  { host: '*', match: '/topic/>', retainFor: '1h' },
];

/** The law of gaps. It plays the steps of its own runs; `Reader` has the rule and its exceptions. */
export function checkGaps(scene: Scene, stage: Backstage): LawCheck {
  return new GapActors(scene, stage);
}

class GapActors implements LawCheck {
  readonly #scene: Scene;
  readonly #stage: Backstage;
  readonly #timeline = new Timeline();
  readonly #operator: GapOperator;
  readonly #readers = new Map<string, Reader>();
  readonly #peers = new Map<string, LawPeer>();
  /** The messages that each connection has yet to acknowledge. */
  readonly #unacknowledged = new Map<Peer, string[]>();
  #isFinishing = false;

  constructor(scene: Scene, stage: Backstage) {
    this.#scene = scene;
    this.#stage = stage;
    this.#operator = new GapOperator(scene, stage, this.#timeline);
  }

  async play(step: Step): Promise<void> {
    if (step.kind !== 'streams') return;
    this.#operator.node = step.node;
    await this.#act(step);
  }

  stepEnded(): void {
    for (const reader of this.#readers.values()) reader.check();
  }

  received(peer: Peer, frame: Message): void {
    const reader = this.#readers.get(peer.client);
    if (reader === undefined) return;
    reader.received(frame);
    if (frame.command !== 'MESSAGE') return;
    this.#stage.count(`streams: a message ${frame.headers['gap'] ? 'with' : 'without'} a gap`);
    this.#unacknowledged.set(peer, [...(this.#unacknowledged.get(peer) ?? []), frame.headers['ack']!]);
    if (!reader.plan.isSlow || this.#isFinishing) this.#acknowledge(peer.client);
  }

  #act(step: GapStep): unknown {
    const admin = this.#operator;
    switch (step.act) {
      case 'send':
        return this.#send(step.to, step.count, step.style, step.isIndirect);
      case 'read':
        return this.#read(step.reader);
      case 'leave':
        this.#stage.trace(`${step.name} leaves`);
        return this.#peers.get(step.name)?.close();
      case 'acknowledge':
        return this.#acknowledge(step.name);
      case 'consume':
        return this.#consume(step.name);
      case 'purge':
        return admin.ask('DELETE /api/v1/queues/:name/messages', step.name);
      case 'delete-message':
        return this.#deleteNewest(step.name);
      case 'move-out':
        return admin.ask('POST /api/v1/queues/:name/move', step.name, { to: 'elsewhere', count: 1 });
      case 'delete':
        this.#timeline.interrupted.add(step.name);
        this.#timeline.memory.collecting.delete(step.name);
        return admin.ask('DELETE /api/v1/queues/:name', step.name);
      case 'policies':
        return admin.setPolicies(step.body?.destinations ?? []);
      case 'renew-host':
        return this.#renewHost();
      case 'backup':
        return admin.backUp();
      case 'repair':
        return admin.repair(step.place);
      case 'finish':
        return this.#finish();
      case 'import':
      case 'replace':
      case 'copy':
      case 'recover':
        return admin[step.act]();
    }
  }

  /** Replaces the client's connection. */
  async #connect(name: string): Promise<LawPeer | null> {
    const { node, host } = this.#operator;
    this.#peers.get(name)?.close();
    const peer = await this.#stage.connect(name, { user: operator, broker: 'paris', node, headers: { host } });
    if (peer !== null) this.#peers.set(name, peer);
    return peer;
  }

  /** Returns how many RECEIPTs have come, after all or after some time. */
  async #untilReceipts(peer: LawPeer, count: number): Promise<number> {
    const receipts = (): number => peer.received.filter(({ command }) => command === 'RECEIPT').length;
    for (let ms = 0; ms < receiptWaitMs && peer.isOpen && receipts() < count; ms += 20) await this.#stage.pass(20);
    return receipts();
  }

  async #send(to: readonly string[], count: number, wanted: SendStyle, isIndirect = false): Promise<void> {
    const timeline = this.#timeline;
    const style = to.every((name) => queues.includes(name)) || !/moved|declaring/.test(wanted) ? wanted : 'plain';
    const peer = await this.#connect('producer');
    if (peer === null) return;
    const source = `/queue/source.${this.#scene.step}`;
    const isWhole = style === 'transaction';
    const addressOf = (name: string): string =>
      (isIndirect && style !== 'declaring' && timeline.collects(name) && sourceTopics[name]) || name;
    if (isWhole) peer.send('BEGIN', { transaction: 't' });
    const sent = Array.from({ length: count }, (_, i) => {
      const [name, colour] = [
        to[style === 'moved' ? 0 : i % to.length]!,
        colours[timeline.messages.length % 3 ? 0 : 1]!,
      ];
      const index = timeline.add(name, colour, style === 'moved' ? name : addressOf(name));
      const more = { ...headersOf[style], ...(style === 'declaring' && { 'x-queue-type': 'stream' }) };
      const headers = { destination: style === 'moved' ? source : addressOf(name), colour, ...more };
      peer.send('SEND', isWhole ? headers : { ...headers, receipt: 'r' }, String(index));
      return index;
    });
    if (isWhole) peer.send('COMMIT', { transaction: 't', receipt: 'r' });
    const confirmed = (await this.#untilReceipts(peer, isWhole ? 1 : count)) * (isWhole ? count : 1);
    peer.close();
    // These messages enter their stream later, as copies that the move makes.
    if (style === 'moved') await this.#operator.ask('POST /api/v1/queues/:name/move', source, { to: to[0] });
    if (style === 'moved' || style === 'delayed') return;
    for (const index of sent.slice(0, confirmed))
      timeline.confirm(index, { expires: style === 'expiring', declares: style === 'declaring' });
  }

  async #read(plan: ReaderPlan): Promise<boolean> {
    const reader = this.#readers.get(plan.name) ?? new Reader(plan, this.#timeline, (one) => this.#scene.report(one));
    this.#readers.set(plan.name, reader);
    const peer = await this.#connect(plan.name);
    const wallMs = this.#stage.broker('paris').member(0).process.clock.wallMs();
    peer?.send('SUBSCRIBE', { ...reader.subscribe(wallMs), receipt: 'r' });
    const isReading = peer !== null && (await this.#untilReceipts(peer, 1)) > 0;
    if (isReading && queues.includes(plan.destination)) this.#timeline.noteReader(plan.destination);
    if (!isReading) peer?.close();
    return isReading;
  }

  #acknowledge(name: string): void {
    const peer = this.#peers.get(name);
    if (peer?.isOpen === true)
      for (const id of this.#unacknowledged.get(peer)?.splice(0) ?? []) peer.send('ACK', { id });
  }

  async #consume(destination: string): Promise<void> {
    const peer = await this.#connect('consumer');
    if (peer === null) return;
    peer.send('SUBSCRIBE', { id: '1', destination, ack: 'client-individual', 'prefetch-count': '2' });
    await this.#stage.pass(60);
    for (const { command, headers } of peer.received)
      if (command === 'MESSAGE') peer.send('ACK', { id: headers['ack']! });
    await this.#stage.pass(60);
    peer.close();
  }

  async #deleteNewest(name: string): Promise<void> {
    const page = await this.#operator.ask('GET /api/v1/queues/:name/messages', name);
    const id = (JSON.parse(page ?? '{}') as { messages?: readonly { id: string }[] }).messages?.at(-1)?.id;
    if (id !== undefined) await this.#operator.ask('DELETE /api/v1/queues/:name/messages/:id', name, undefined, id);
  }

  async #renewHost(): Promise<void> {
    const { policies } = this.#timeline;
    for (const queue of queues) this.#timeline.interrupted.add(queue);
    this.#timeline.memory.collecting.clear();
    await this.#operator.setPolicies(policies, false);
    await this.#operator.setPolicies(policies);
  }

  async #finish(): Promise<void> {
    this.#isFinishing = true;
    await this.#operator.setPolicies(lastPolicies);
    this.#timeline.memory.collecting.delete(queues[0]!);
    const names = [...queues, ...topics];
    // Each destination gets both colours.
    await this.#send(names, 3 * names.length, 'plain', true);
    for (const reader of this.#readers.values()) {
      if (!(await this.#read(reader.plan))) throw new Error(`${reader.plan.name} cannot read its stream`);
      const { received } = this.#peers.get(reader.plan.name)!;
      for (let count = 0; count < received.length; await this.#stage.pass(60)) count = received.length;
      reader.finish();
    }
  }
}

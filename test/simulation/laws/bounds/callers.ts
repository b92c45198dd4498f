import type { SimProcess } from '@lockstep/testkit';

import { makeSteady } from '../../steady/steady-scenario.ts';
import type { Backstage } from '../backstage.ts';
import type { Actor, Message, Scene } from '../law-check.ts';
import { stompPort } from '../law-node.ts';
import { LawPeer } from '../law-peer.ts';
import { nodeNames, passcode } from '../run.ts';
import type { Headers } from '../run.ts';

const answerWaitMs = 3000;
/** The other checks do not observe these connections, whose frames have no marks and belong to no step. */
const unobserved = { step: 0, sent(): void {}, received(): void {} };

/** Opens connections that the other checks do not observe, because they send thousands of frames. */
export class Callers {
  readonly #scene: Scene;
  readonly #stage: Backstage;
  readonly #process: SimProcess;
  #count = 0;

  constructor(scene: Scene, stage: Backstage) {
    this.#scene = scene;
    this.#stage = stage;
    makeSteady(stage.world, ['callers', ...scene.brokers.flatMap((broker) => nodeNames(scene.run, broker))]);
    this.#process = stage.world.host('callers').start();
  }

  /** The connection is closed if the client is refused. */
  async connect(actor: Actor, headers: Headers = {}): Promise<LawPeer> {
    const nodes = nodeNames(this.#scene.run, actor.broker);
    const address = { host: nodes[this.#count++ % nodes.length]!, port: stompPort };
    const connection = await this.#stage.world.simulation.run(() => this.#process.network.connect(address, 1000));
    const peer = new LawPeer(actor.user, actor, connection, unobserved);
    peer.send('CONNECT', { 'accept-version': '1.2', login: actor.user, passcode, ...headers, host: actor.host });
    await this.until(peer, () => peer.received.length > 0);
    return peer;
  }

  /** Returns whether the condition came true before the connection or the patience ended. */
  async until(peer: LawPeer, isMet: () => boolean, waitMs: number = answerWaitMs): Promise<boolean> {
    const endMs = this.#scene.nowMs + waitMs;
    for (let ms = 2; !isMet() && peer.isOpen && this.#scene.nowMs < endMs; ms *= 2) await this.#stage.pass(ms);
    return isMet();
  }

  /** Sends a frame with a receipt. Returns null for the RECEIPT, or what came instead. */
  async ask(
    peer: LawPeer,
    command: Parameters<LawPeer['send']>[0],
    headers: Headers,
    body = '',
    waitMs: number = answerWaitMs,
  ): Promise<string | null> {
    const receipt = String(peer.sent.length);
    if (peer.isOpen) peer.send(command, { ...headers, receipt }, body);
    const isAnswer = (frame: Message): boolean =>
      frame.command === 'RECEIPT' && frame.headers['receipt-id'] === receipt;
    if (await this.until(peer, () => peer.received.findLast(isAnswer) !== undefined, waitMs)) return null;
    return errorOf(peer) ?? `${command}: no answer`;
  }
}

export function errorOf({ received }: LawPeer): string | undefined {
  return received.findLast(({ command }) => command === 'ERROR')?.headers['message'];
}

export function messagesOf({ received }: LawPeer): readonly Message[] {
  return received.filter(({ command }) => command === 'MESSAGE');
}

import type { Clock } from '@lockstep/kernel';
import type { Frame } from '@lockstep/stomp-server/codec';

import type { History } from '../../history/history.ts';
import type { ClientScript, SimClient } from '../sim-client.ts';
import { idOf } from '../sim-workload.ts';
import { startClient } from './feature.ts';
import type { Feature, FeatureContext } from './feature.ts';
import { FeatureConsumer } from './feature-consumer.ts';

const requestQueue = '/queue/asked';

/**
 * Sends requests and receives replies in a temporary queue. Replies to requests of an earlier connection must not
 * arrive.
 */
class Requester implements ClientScript {
  readonly errors: string[] = [];
  readonly #clock: Clock;
  readonly #paceMs: number;
  readonly #masterships: () => number;
  #connections = 0;
  #number = 0;
  #isClosed = false;
  answered = 0;
  /** Requests that were sent under one master and answered under another. */
  answeredByNextMaster = 0;
  /** Requests of this connection without a reply, with the mastership in which each was sent. */
  readonly open = new Map<string, number>();
  readonly #answered = new Set<string>();

  constructor({ clients, paceMs, masterships }: FeatureContext) {
    [this.#clock, this.#paceMs, this.#masterships] = [clients.clock, Math.max(60, paceMs), masterships];
  }

  connected(client: SimClient): void {
    this.#connections++;
    this.open.clear();
    client.send('SUBSCRIBE', [
      ['id', 'answers'],
      ['destination', '/temp-queue/answers'],
      ['ack', 'auto'],
    ]);
    this.#request(client, this.#connections);
  }

  frame(_client: SimClient, frame: Frame): void {
    if (frame.command === 'ERROR') this.errors.push(`requester: ${frame.header('message')}`);
    if (frame.command !== 'MESSAGE') return;
    const request = frame.header('correlation-id') ?? '';
    if ((this.open.get(request) ?? Infinity) < this.#masterships()) this.answeredByNextMaster++;
    if (this.#answered.has(request)) this.errors.push(`requester: request ${request} got two replies`);
    else if (!this.open.delete(request))
      this.errors.push(`requester: a reply to ${request}, which was not sent on this connection`);
    this.#answered.add(request);
    this.answered++;
  }

  disconnected(): void {
    this.#connections++;
    this.open.clear();
  }

  close(): void {
    this.#isClosed = true;
  }

  #request(client: SimClient, connection: number): void {
    if (this.#isClosed || connection !== this.#connections) return;
    const request = `q-${++this.#number}`;
    this.open.set(request, this.#masterships());
    const headers = [
      ['destination', requestQueue],
      ['reply-to', '/temp-queue/answers'],
      ['correlation-id', request],
    ] as const;
    client.send('SEND', headers, request);
    this.#clock.setTimer(this.#paceMs, () => this.#request(client, connection));
  }
}

/** Starts two responders. Each sends its reply and its ACK in one transaction, so that the other does not reply as well. */
export function startResponders(context: FeatureContext, name: string, destination: string): FeatureConsumer[] {
  let transactions = 0;
  const settle = (client: SimClient, frame: Frame): boolean => {
    const transaction = ['transaction', `answer${++transactions}`] as const;
    client.send('BEGIN', [transaction]);
    const to = ['destination', frame.header('reply-to') ?? ''] as const;
    client.send('SEND', [to, transaction, ['correlation-id', frame.header('correlation-id') ?? '']], idOf(frame));
    client.send('ACK', [['id', frame.header('ack') ?? ''], transaction]);
    client.send('COMMIT', [transaction]);
    return true;
  };
  return [1, 2].map((i) => FeatureConsumer.start(context, `${name}${i}`, { destination, history: null, settle }));
}

/**
 * Request and reply. Each request must get one reply as long as the requester's connection exists, whatever happens to
 * other nodes.
 */
export class RequestReply implements Feature {
  readonly histories: readonly History[] = [];
  readonly #requester: Requester;
  readonly #responders: readonly FeatureConsumer[];

  constructor(context: FeatureContext) {
    this.#responders = startResponders(context, 'answerer', requestQueue);
    this.#requester = startClient(context, 'asker', new Requester(context));
  }

  close(): void {
    for (const responder of this.#responders) responder.isDraining = true;
    this.#requester.close();
  }

  get missing(): string | null {
    const { open } = this.#requester;
    return open.size === 0 ? null : `no reply to ${[...open.keys()].join(' ')}`;
  }

  get errors(): readonly string[] {
    return [...this.#requester.errors, ...this.#responders.flatMap(({ errors }) => errors)];
  }

  get seen(): Readonly<Record<string, number>> {
    const { answered, answeredByNextMaster } = this.#requester;
    return { 'requests with a reply': answered, 'requests with a reply under the next master': answeredByNextMaster };
  }
}

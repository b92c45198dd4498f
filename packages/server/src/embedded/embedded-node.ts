import { parseQueueName } from '@lockstep/admin';
import type { QueueStatus } from '@lockstep/core';
import { defaultHost, formatAddress, inHost, plainName } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import { listenerProtocols } from '@lockstep/node';
import type { MessageView, RunningNode } from '@lockstep/node';

import type { StartedNode, NodeInstance } from '../instance/node-instance.ts';
import { BrokerError } from './api.ts';
import type { EmbeddedBroker, VirtualHostOptions, QueuedMessage, QueueSummary } from './api.ts';

/** How often `ready` and `started` check the node's readiness. */
const readyCheckMs = 5;
const queuesPerPage = 1000;
const messagesPerPage = 1000;
const bodyBytesMax = 2 ** 31 - 1;

/** A node of the application's process. */
export class EmbeddedNode implements EmbeddedBroker {
  readonly url: string;
  readonly urls: readonly string[];
  readonly adminUrl: string | null;
  readonly data: string;
  readonly #instance: Pick<NodeInstance, 'close'>;
  readonly #node: RunningNode;
  readonly #cleanUp: () => Promise<void>;
  readonly #failureListeners: ((error: Error) => void)[] = [];
  #closed: Promise<void> | null = null;

  constructor(
    instance: Pick<NodeInstance, 'close'>,
    { node, admin, settings }: Pick<StartedNode, 'node' | 'admin' | 'settings'>,
    cleanUp: () => Promise<void>,
  ) {
    this.urls = node.listeners.map(
      ({ kind, advertised }) => `${listenerProtocols[kind].scheme}://${formatAddress(advertised)}`,
    );
    this.url = this.urls[0] as string;
    const scheme = settings.adminIsSecure ? 'https' : 'http';
    this.adminUrl = admin === null ? null : `${scheme}://${formatAddress(admin)}`;
    this.data = settings.data;
    this.#instance = instance;
    this.#node = node;
    this.#cleanUp = cleanUp;
    node.onFailure((error) => void this.#fail(error));
  }

  async ready(signal?: AbortSignal): Promise<void> {
    for (;;) {
      const { ready, reason } = this.#node.readiness();
      if (ready) return;
      if (this.#closed !== null) throw new BrokerError('the broker is closed');
      const { site, gate } = this.#node.logStatus();
      const willNeverServe = site?.isReplaced === true || (gate !== undefined && gate.closedBy !== null);
      if (signal?.aborted === true || willNeverServe)
        throw new BrokerError(`the broker is not ready: ${reason}`, { cause: signal?.reason });
      await new Promise((resolve) => void setTimeout(resolve, readyCheckMs));
    }
  }

  async queues(options: VirtualHostOptions = {}): Promise<readonly QueueSummary[]> {
    this.#requireOpen();
    const query = { limit: queuesPerPage, search: '', sort: 'name', descending: false, hosts: [this.#hostOf(options)] };
    const queues: QueueSummary[] = [];
    let after: string | null = null;
    do {
      const { items, next } = await this.#node.services.queueAdmin.list({ ...query, after });
      queues.push(...items.map(summarize));
      after = next;
    } while (after !== null);
    return queues;
  }

  async queue(name: string, options: VirtualHostOptions = {}): Promise<QueueSummary> {
    this.#requireOpen();
    const canonical = inHost(this.#hostOf(options), queueName(name));
    const found = await this.#node.services.queueAdmin.queue(canonical);
    if (found !== null) return summarize(found);
    return { name: plainName(canonical), messages: 0, unacknowledged: 0, consumers: 0, bytes: 0 };
  }

  async messages(
    queue: string,
    { limit = Infinity, ...options }: VirtualHostOptions & { readonly limit?: number } = {},
  ): Promise<QueuedMessage[]> {
    this.#requireOpen();
    const name = inHost(this.#hostOf(options), queueName(queue));
    const messages: QueuedMessage[] = [];
    let from: number | null = 0;
    while (from !== null && messages.length < limit) {
      const pageLimit = Math.min(messagesPerPage, limit - messages.length);
      const page = await this.#node.services.queueAdmin.page({
        queue: name,
        from,
        limit: pageLimit,
        bodyBytes: bodyBytesMax,
      });
      if (page === null) throw new BrokerError(`${name}: no master has answered: wait for \`ready\`, and try again`);
      messages.push(...page.messages.map(readMessageView));
      from = page.next;
    }
    return messages;
  }

  async purge(queue: string, options: VirtualHostOptions = {}): Promise<number> {
    this.#requireOpen();
    const result = await this.#node.services.queueAdmin.carryOut({
      type: 'purge',
      queue: inHost(this.#hostOf(options), queueName(queue)),
    });
    if (result.done) return result.messages;
    if (result.why === 'not-found') return 0;
    throw new BrokerError(result.reason);
  }

  async takeover(options: Parameters<EmbeddedBroker['takeover']>[0] = {}): ReturnType<EmbeddedBroker['takeover']> {
    this.#requireOpen();
    const without = (options.without ?? []) as readonly NodeId[];
    const result = await this.#node.takeOver({
      confirmed: options.yes === true,
      planned: options.planned === true,
      without,
    });
    if (!result.done) throw new BrokerError(result.reason);
    const { leader, position, reachedMs, lacking } = result;
    return { leader, position, reachedMs, lacking };
  }

  /** Waits like `ready`, but returns at once on a standby member, and on a node that a takeover has replaced. */
  async started(): Promise<void> {
    const isWaiting = (): boolean =>
      !this.#node.readiness().ready && !['standby', 'replaced'].includes(this.#node.status().role);
    while (this.#closed === null && isWaiting()) await new Promise((resolve) => void setTimeout(resolve, readyCheckMs));
    this.#requireOpen();
  }

  onFailure(listener: (error: Error) => void): void {
    this.#failureListeners.push(listener);
  }

  close(): Promise<void> {
    this.#closed ??= this.#closeAll();
    return this.#closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #closeAll(): Promise<void> {
    try {
      await this.#instance.close();
    } finally {
      await this.#cleanUp();
    }
  }

  /** @throws BrokerError */
  #hostOf({ host = defaultHost }: VirtualHostOptions): string {
    if (host === defaultHost || this.#node.services.hosts.list().some(({ name }) => name === host)) return host;
    throw new BrokerError(`there is no virtual host '${host}': add it to the option \`virtualHosts\``);
  }

  #requireOpen(): void {
    if (this.#closed !== null) throw new BrokerError('the broker is closed');
  }

  async #fail(error: Error): Promise<void> {
    // Errors while closing a broken node are ignored, so that they do not hide the error that broke it.
    await this.close().catch(() => {});
    if (this.#failureListeners.length === 0) {
      queueMicrotask(() => {
        throw error;
      });
    }
    // The error of one listener is an uncaught exception, and the others still run.
    for (const listener of this.#failureListeners) queueMicrotask(() => listener(error));
  }
}

/** @throws BrokerError */
function queueName(text: string): string {
  const name = parseQueueName(text);
  if (name === null) throw new BrokerError(`'${text}' is not a queue: write /queue/NAME or NAME`);
  return name;
}

function summarize({ name, depth, unsettled, consumers, bytes }: QueueStatus): QueueSummary {
  return { name: plainName(name), messages: depth, unacknowledged: unsettled, consumers, bytes };
}

function readMessageView({ id, headers, state, body, bodyBase64 }: MessageView): QueuedMessage {
  const bytes = bodyBase64 === undefined ? Buffer.from(body ?? '') : Buffer.from(bodyBase64, 'base64');
  return {
    id,
    headers: new Map(Object.entries(headers)),
    body: bytes,
    isUnacknowledged: state === 'held' || state === 'settling',
    text: () => bytes.toString(),
    json: () => JSON.parse(bytes.toString()) as unknown,
  };
}

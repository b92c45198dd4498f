import { checkNotAborted } from '../abort.ts';
import { checkKnownOptions } from '../check-arguments.ts';
import { StompClientError } from '../connection/client-error.ts';
import { dataOf, JOB_ID_HEADER } from '../incoming-message.ts';
import { BROWSE_END_ID } from '../jobs/retried-jobs.ts';
import { parseErrorText } from '../jobs/stored-error.ts';
import { frameWithBody, NO_HEADERS } from '../outgoing-message.ts';
import type { FailedJob, RetryCounts } from '../api/queues.ts';
import type { ClientSubscription, ReceivedMessage } from '../api/receiving.ts';
import type { SendOptions } from '../api/sending.ts';
import type { ReceivedFrame } from '../connection/client-parser.ts';
import type { FailoverClient } from '../failover-client.ts';

export type RequestingClient = Pick<FailoverClient, 'broker' | 'enqueue' | 'subscribe'>;

type WaitOptions = Pick<SendOptions, 'signal'>;

interface Order {
  readonly action: 'find' | 'retry' | 'remove';
  readonly id?: string;
}

const ADDRESS = '/session/dead-letters';
const CHANGED = 'lockstep-changed';

/** The dead letters of one queue. The broker says where they are and changes them, and the client browses them. */
export class FailedJobs {
  readonly #client: RequestingClient;
  readonly #queue: string;

  constructor(client: RequestingClient, queue: string) {
    this.#client = client;
    this.#queue = queue;
  }

  async *list(options: WaitOptions): AsyncGenerator<FailedJob, void> {
    checkKnownOptions('failed', options, { signal: true });
    // After a fail-over, the browse begins again. And a job that the loop has retried may have failed again.
    const seen = new Set<string>();
    const letters = await this.#browse(options.signal);
    if (letters === null) return;
    for await (const letter of letters) {
      if (letter.id === BROWSE_END_ID) return;
      if (seen.has(letter.id)) continue;
      seen.add(letter.id);
      yield this.#toFailedJob(letter);
    }
    // The list is incomplete, which the program must not overlook.
    if (options.signal?.aborted !== true) throw new StompClientError('closed', 'the client has been closed');
  }

  async retryAll(options: WaitOptions): Promise<RetryCounts> {
    checkKnownOptions('retryFailed', options, { signal: true });
    const receipt = await this.#request('retryFailed', { action: 'retry' }, options.signal);
    return { retried: Number(receipt.header(CHANGED)), stayed: Number(receipt.header('lockstep-stayed')) };
  }

  /** Null: there is nothing to list. */
  async #browse(signal: AbortSignal | undefined): Promise<ClientSubscription | null> {
    const origin = this.#queue.replaceAll("'", "''");
    const selector = `"original-destination" = '${origin}' AND "dead-letter-reason" IS NOT NULL`;
    let queue: string | undefined;
    try {
      queue = (await this.#request('failed', { action: 'find' }, signal)).header('lockstep-dead-letter-queue')!;
      return await this.#client.subscribe(queue, { ack: 'auto', headers: { browser: 'true', selector }, signal });
    } catch (error) {
      // `find` has checked the permission to read. The user lacks only `create`, so the queue does not exist.
      const isAbsent = queue !== undefined && (error as StompClientError).errorCode === 'forbidden';
      if (isAbsent || signal?.aborted === true) return null;
      throw error;
    }
  }

  #toFailedJob(letter: ReceivedMessage): FailedJob {
    const { id, headers } = letter;
    const reason = headers.get('dead-letter-reason')!;
    const change = async (action: 'retry' | 'remove'): Promise<boolean> =>
      (await this.#request(action, { action, id })).header(CHANGED) === '1';
    return {
      id,
      handleId: headers.get(JOB_ID_HEADER) ?? null,
      data: dataOf(letter),
      headers,
      reason,
      error: parseErrorText(headers.get('dead-letter-error') ?? reason),
      retry: () => change('retry'),
      remove: () => change('remove'),
    };
  }

  async #request(call: string, order: Order, signal?: AbortSignal): Promise<ReceivedFrame> {
    checkNotAborted(signal);
    const client = this.#client;
    const lacks = (): Error =>
      client.broker.lacks(
        call,
        'list or change the dead letters of a queue',
        'Use Lockstep 0.12 or newer on all nodes.',
      );
    if (!client.broker.isLockstep) throw lacks();
    const frame = frameWithBody([['destination', ADDRESS]], { ...order, queue: this.#queue }, NO_HEADERS);
    let receipt!: ReceivedFrame;
    try {
      await client.enqueue({ frames: [frame], isRepeatable: true, onReceipt: (given) => (receipt = given) }, signal);
    } catch (error) {
      // An earlier version does not know the address.
      throw (error as StompClientError).errorCode === 'invalid-destination' ? lacks() : error;
    }
    return receipt;
  }
}

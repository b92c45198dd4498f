import { checkNotAborted, onAbort } from './abort.ts';
import { checkOptions } from './check-arguments.ts';
import { StompClientError } from './connection/client-error.ts';
import { isContent } from './outgoing-message.ts';
import type { MessageContent, MessageToSend, SendAllOptions, SendOptions } from './api/sending.ts';

type WrappedBody = MessageToSend<MessageContent | object>;
type SourceItem = MessageContent | WrappedBody;
type Messages = Iterable<SourceItem> | AsyncIterable<SourceItem>;
type Send = (body: MessageContent | object, options: SendOptions) => Promise<void>;

const defaultWindow = 256;
const ABORTED = 'The client has sent no other messages.';

/**
 * Implements `StompClient.sendAll`. After a failure or an abort it does not wait for further messages, only for the
 * answers to those that it has sent.
 */
export async function sendAll(send: Send, messages: Messages, options: SendAllOptions): Promise<number> {
  checkOptions('sendAll', options);
  checkMessages(messages);
  const { window = defaultWindow, signal } = options;
  if (!(window >= 1)) throw new StompClientError('misuse', `sendAll: window must be at least 1, not ${String(window)}`);
  checkNotAborted(signal);
  const forwarded = signal === undefined ? {} : { signal };
  let sent = 0;
  let open = 0;
  let failure: unknown = null;
  let wake: () => void = () => {};
  const untilFewerThan = async (limit: number): Promise<void> => {
    while (open >= limit) await new Promise<void>((resolve) => (wake = resolve));
  };
  const source = new StoppableSource(messages);
  const stopListening = onAbort(signal, () => source.stop());
  const settled = (): void => {
    open--;
    wake();
  };
  try {
    for (let item = await source.next(); item !== null; item = await source.next()) {
      open++;
      sent++;
      sendItem(send, item.value, forwarded).then(settled, (error: unknown) => {
        failure ??= error;
        source.stop();
        settled();
      });
      await untilFewerThan(window);
    }
  } finally {
    stopListening();
    await source.close();
  }
  await untilFewerThan(1);
  if (failure !== null) throw failure as Error;
  if (source.isStopped) {
    throw new StompClientError('aborted', `the call was aborted; stored messages: ${sent}`, signal?.reason, ABORTED);
  }
  return sent;
}

/** The program's messages. `stop` ends the wait for a message that may never come. */
class StoppableSource {
  isStopped = false;
  readonly #iterator: AsyncIterator<SourceItem>;
  /** The iterator has yet to answer a call of `next`. */
  #isBusy = false;
  #isDone = false;
  #interrupt: () => void = () => {};

  constructor(messages: Messages) {
    this.#iterator = Symbol.asyncIterator in messages ? messages[Symbol.asyncIterator]() : toAsync(messages);
  }

  /** The next message, or null at the end and after `stop`. */
  async next(): Promise<{ readonly value: SourceItem } | null> {
    if (this.isStopped) return null;
    const interrupted = new Promise<null>((resolve) => (this.#interrupt = () => resolve(null)));
    this.#isBusy = true;
    const result = await Promise.race([this.#iterator.next(), interrupted]);
    if (result === null) return null;
    this.#isBusy = false;
    this.#isDone = result.done === true;
    return this.#isDone || this.isStopped ? null : result;
  }

  stop(): void {
    this.isStopped = true;
    this.#interrupt();
  }

  /** Closes the iterator unless it has ended. A generator that is busy closes after its next message. */
  async close(): Promise<void> {
    if (this.#isDone) return;
    const closing = Promise.resolve(this.#iterator.return?.());
    if (this.#isBusy) closing.catch(() => {});
    else await closing;
  }
}

async function* toAsync(messages: Iterable<SourceItem>): AsyncGenerator<SourceItem> {
  yield* messages;
}

/**
 * An item that is an object always counts as a `MessageToSend` and never as a JSON body, because a JSON body could have
 * a field `body` as well.
 */
function sendItem(send: Send, item: SourceItem, forwarded: SendOptions): Promise<void> {
  if (isContent(item) || typeof item !== 'object' || item === null) return send(item, forwarded);
  if (!('body' in item)) {
    return Promise.reject(
      new StompClientError('misuse', 'sendAll: a message has no body; send an object as { body: object }'),
    );
  }
  const { body, ...more } = item;
  return send(body, { ...more, ...forwarded });
}

function checkMessages(messages: unknown): void {
  const source = Object(messages) as Partial<Iterable<unknown> & AsyncIterable<unknown>>;
  if (source[Symbol.asyncIterator] !== undefined || source[Symbol.iterator] !== undefined) return;
  throw new StompClientError('misuse', 'sendAll: the messages must be an array or another iterable');
}

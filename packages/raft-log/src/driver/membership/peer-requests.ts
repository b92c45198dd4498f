import { decodeText, encodeText, parseJsonOrNull } from '@lockstep/kernel';
import type { NodeId, Timer } from '@lockstep/kernel';
import type { DriverContext } from '../context.ts';
import type { RequestMessage } from '../peers/messages.ts';

interface PendingRequest {
  readonly resolve: (answer: unknown) => void;
  readonly timer: Timer;
}

/** Limit of concurrent requests from other members; further ones get no reply. */
const servedMax = 64;

/** Sends requests and replies between members as JSON, for infrequent operations by operators. */
export class PeerRequests {
  readonly #context: DriverContext;
  readonly #answer: (question: unknown) => Promise<unknown>;
  readonly #pending: Map<number, PendingRequest> = new Map();
  #lastRequest: number;
  #serving = 0;

  /** `answer` handles another member's request and resolves with the reply. It must not reject. */
  constructor(context: DriverContext, answer: (question: unknown) => Promise<unknown>) {
    this.#context = context;
    this.#answer = answer;
    // A reply to an earlier process of this node can still arrive, and must match no request of this one.
    this.#lastRequest = context.options.random.fork('requests').below(2 ** 31);
  }

  /** Resolves with undefined when the member does not reply in time. */
  ask(to: NodeId, question: unknown, timeoutMs: number): Promise<unknown> {
    const request = ++this.#lastRequest;
    return new Promise((resolve) => {
      const timer = this.#context.clock.setTimer(timeoutMs, () => {
        this.#pending.delete(request);
        resolve(undefined);
      });
      this.#pending.set(request, { resolve, timer });
      this.#context.sendNow(to, { type: 'ask', request, body: encodeText(JSON.stringify(question)) });
    });
  }

  receive(message: RequestMessage, from: NodeId): void {
    if (message.type === 'ask') {
      void this.#serve(message.request, parseJsonOrNull(decodeText(message.body)), from);
      return;
    }
    const pending = this.#pending.get(message.request);
    if (pending === undefined) return;
    this.#pending.delete(message.request);
    pending.timer.cancel();
    pending.resolve(parseJsonOrNull(decodeText(message.body)));
  }

  async #serve(request: number, question: unknown, from: NodeId): Promise<void> {
    if (this.#serving >= servedMax) return;
    this.#serving += 1;
    const answer = await this.#answer(question);
    this.#serving -= 1;
    this.#context.sendNow(from, { type: 'answer', request, body: encodeText(JSON.stringify(answer)) });
  }

  /** Ends all requests as if no reply had come in time. */
  expire(): void {
    for (const { resolve } of this.#pending.values()) resolve(undefined);
    this.stop();
  }

  /** Stops waiting for replies. */
  stop(): void {
    for (const { timer } of this.#pending.values()) timer.cancel();
    this.#pending.clear();
  }
}

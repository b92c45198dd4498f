import type { Clock, Connection, Timer } from '@lockstep/kernel';
import type { Session } from '../session/session.ts';

/**
 * For a transport without `isAnswering`: how long the probe waits, in milliseconds. The client's machine answers the
 * probe's heart-beat with a reset if it no longer knows the connection, as after a restart. Without a reset in this
 * time, the client counts as alive.
 */
const probeMs = 200;

interface ProbedClient {
  readonly connection: Connection;
  readonly session: Session;
  readonly flushOutput: () => void;
  readonly hasOverdueHeartBeats: () => boolean;
  /** The client's machine does not respond. */
  readonly onSilent: () => void;
}

/**
 * Decides whether a client keeps its client-id when another connection with the same login requests it. If the client's
 * machine does not respond, the other connection takes over. If it responds, the client keeps the id, unless its
 * heart-beats are overdue. The probe then decides nothing, and the client loses the id if its heart-beats time out.
 */
export class TakeoverProbe {
  readonly #client: ProbedClient;
  readonly #clock: Clock;
  #isRunning = false;
  #timer: Timer | null = null;

  constructor(clock: Clock, client: ProbedClient) {
    this.#client = client;
    this.#clock = clock;
  }

  start(): void {
    const { connection, session, flushOutput } = this.#client;
    if (!this.#keepsClientId || this.#isRunning) return;
    const { writer } = session.context;
    if (writer.version !== '1.0') {
      writer.heartBeat();
      flushOutput();
    }
    this.#isRunning = true;
    const answer = connection.isAnswering?.();
    if (answer === undefined) this.#timer = this.#clock.setTimer(probeMs, () => this.#conclude(true));
    else void answer.then((isAnswering) => this.#conclude(isAnswering));
  }

  cancel(): void {
    this.#timer?.cancel();
  }

  /** A session that ends gives its id up at once, unless it waits for a slow consumer. */
  get #keepsClientId(): boolean {
    const { isConnected, isOver, subscribing } = this.#client.session;
    return isConnected || (!isOver && subscribing.awaitsOutput);
  }

  #conclude(isAnswering: boolean): void {
    const { session, hasOverdueHeartBeats, onSilent } = this.#client;
    this.#isRunning = false;
    if (!this.#keepsClientId) return;
    if (!isAnswering) onSilent();
    else if (!hasOverdueHeartBeats())
      session.context.broker.submit({ type: 'confirmClient', session: session.context.id });
  }
}

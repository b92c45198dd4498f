import { formatAddress, ResumedConnection } from '@lockstep/kernel';
import { FrameParser, FrameWriter, StompError } from '../codec/index.ts';
import { mayRead } from '../session/permission.ts';
import { Session } from '../session/session.ts';
import { ClientAdmission } from './client-admission.ts';
import { ClientProbe } from './client-probe.ts';
import { FrameQueue } from './frame-queue.ts';
import { HeartBeats } from './heart-beats.ts';
import { InputScheduler } from './input-scheduler.ts';
import { IdleTransactionTimer } from './idle-transaction-timer.ts';
import { Lingering } from './lingering.ts';
import type { Effect, Request } from '@lockstep/core';
import type { Connection, LogFields, NetworkError, SessionId, Timer } from '@lockstep/kernel';
import type { BrokerPort, SessionEndpoint } from '../broker-port.ts';
import type { IncomingLink, StompConnectionOptions } from './stomp-connection-options.ts';

/** Input after a CONNECT that is buffered while the login is checked, bytes. */
const READ_AHEAD_BYTES = 64 * 1024;

/**
 * Serves one client: converts received bytes into frames for the session and the session's frames into bytes, and runs
 * the timers. It takes ownership of the connection and starts it. Whatever the client does, the worst outcome is that
 * this connection closes.
 *
 * Reading pauses while the broker does not accept requests, while too many of this client's requests are in flight or
 * too much of its output is unread, and after a time slice, until other clients have had their turn. All output of one
 * turn is written together.
 */
export class StompConnection implements SessionEndpoint {
  readonly #connection: Connection;
  readonly #port: BrokerPort;
  readonly #options: StompConnectionOptions;
  readonly #parser: FrameParser;
  readonly #writer: FrameWriter;
  readonly #session: Session;
  readonly #frameQueue: FrameQueue;
  readonly #idleTransactionTimer: IdleTransactionTimer;
  readonly #admission: ClientAdmission;
  readonly #probe: ClientProbe;
  readonly #lingering: Lingering;
  #heartBeats: HeartBeats | null = null;
  /** The time limit for CONNECT, and then for finishing. */
  #deadline: Timer | null = null;
  #isAttached = false;
  /** Whether the client's frames are processed as they arrive. */
  #isReading = true;
  /** Whether the connection is paused. */
  #isPaused = false;
  #hasInputEnded = false;
  #isCongested = false;
  #isFlushScheduled = false;
  /** The session waits for replies before it writes its last frame. */
  #isFinishing = false;
  /** The last frame has been written. */
  #isEnding = false;
  #isClosed = false;
  /** Receives all connection events after the connection has become a link. */
  #successor: ResumedConnection | null = null;
  #incomingLink: IncomingLink | null = null;

  constructor(connection: Connection, port: BrokerPort, options: StompConnectionOptions) {
    this.#connection = connection;
    this.#port = port;
    this.#options = options;
    this.#writer = new FrameWriter({ frameEnd: connection.writeMessage === undefined ? 'nul-lf' : 'nul' });
    const { limits, budget, turns = new InputScheduler(options.clock) } = options;
    const { headerBytes: headerBytesMax, headers: headersMax, bodyBytes: bodyBytesMax } = limits;
    this.#parser = new FrameParser({ headerBytesMax, headersMax, bodyBytesMax }, budget);
    this.#session = new Session(options.session, options.self, limits, budget, this.#writer, {
      onConnected: () => this.#handleOpened(),
      onClientIdRequested: () => this.#handleClientIdRequest(),
      admit: (claim) => this.#admission.checkLogin(claim),
      onRenewalChecked: (request, refusal) => {
        if (this.#isClosed) return;
        this.#session.completeRenewal(request, refusal);
        this.recheckAccess();
        this.flush();
      },
      submit: (request: Request) => port.submit(request),
      appliedPosition: () => port.appliedPosition,
      durableChange: (request, clientId) => port.durableChange(request, clientId),
      policyOf: (destination) => port.policyOf(destination),
      blockedReasonOf: (destination) => port.sendStatusOf(destination)?.reason ?? null,
      onRefused: (code) => options.producers.countRefusal(code),
      ...(options.onLink === undefined ? {} : { onLink: (link) => this.#becomeLink(link) }),
    });
    const logOverload = (reason: string): void => this.#log('warn', 'client rejected: node overloaded', { reason });
    this.#admission = new ClientAdmission({
      ...options,
      ...{ session: this.#session, connection, port, logOverload },
      isLeaving: () => this.#hasInputEnded,
      onLoginChecked: () => this.#handleLoginChecked(),
      giveUp: (level, message, reason) => this.#closeSilently(level, message, reason),
    });
    this.#probe = new ClientProbe(options.clock, connection);
    this.#lingering = new Lingering(connection, options.clock, options.flow);
    this.#frameQueue = new FrameQueue({
      ...options,
      session: this.#session,
      parser: this.#parser,
      port,
      endpoint: this,
      turns,
      onConnectBlocked: () => this.#admission.limitWait(),
      onIdle: () => this.#setReading(true),
      onProgress: () => this.#advanceClose(),
    });
    this.#idleTransactionTimer = new IdleTransactionTimer(
      this.#session,
      options.clock,
      limits.transactionAgeMs,
      () => this.#advanceClose(),
      () => this.#isReading,
    );
    this.#setDeadline(limits.connectMs, () => {
      if (this.#session.isAdmitting) {
        const reason = `login not checked within ${limits.connectMs} ms`;
        return this.#closeSilently('warn', 'client rejected: node overloaded', reason);
      }
      this.#session.fail({ message: `No CONNECT frame within ${limits.connectMs} ms` });
      this.#advanceClose();
    });
    connection.start({
      data: (chunk) => this.#handleData(chunk),
      drain: () => this.#handleDrain(),
      end: () => turns.runClose(() => this.#handleInputEnd()),
      tooLong: () => this.#handleTooLong(),
      close: (error) => turns.runClose(() => this.#handleClose(error)),
    });
  }

  get session(): SessionId {
    return this.#session.id;
  }

  handleEffect(effect: Effect): void {
    if (effect.type === 'contested') this.#probeClient();
    else this.#session.handleEffect(effect);
  }

  get client(): string {
    return formatAddress(this.#connection.remote);
  }

  get user(): string | null {
    return this.#session.user;
  }

  get unsentBytes(): number {
    return this.#connection.bufferedBytes + this.#writer.pendingBytes;
  }

  flush(): void {
    this.#flushOutput();
    this.#advanceClose();
    // Replies may have made capacity for more requests.
    if (!this.#isReading || this.#frameQueue.hasWaitingFrames) this.#processInput();
  }

  resume(): void {
    this.#processInput();
  }

  abandon(): void {
    if (this.#isClosed) return;
    this.#session.abandon();
    this.#flushOutput();
    this.#advanceClose();
  }

  /** Closes the connection without an ERROR. */
  #closeSilently(level: 'info' | 'warn', message: string, reason: string): void {
    this.#log(level, message, { reason });
    if (this.#isClosed) return;
    this.#session.leave();
    this.#advanceClose();
  }

  /** See `Session.recheckAccess`. */
  recheckAccess(): void {
    this.#session.recheckAccess();
    this.#flushAtTurnEnd();
    this.#advanceClose();
  }

  readonly mayRead = (queue: string): boolean => mayRead(this.#session.access, queue);

  #handleLoginChecked(): void {
    this.#parser.version = this.#session.version;
    if (this.#session.isFinishing) this.#advanceClose();
    else this.#processInput();
  }

  #handleOpened(): void {
    this.#deadline?.cancel();
    this.#admission.endWait();
    this.#session.access.token?.watch(() => this.recheckAccess());
    const timers = this.#options.heartBeatTimers ?? this.#options.clock;
    this.#heartBeats = new HeartBeats(this.#session.heartBeat, timers, {
      sendHeartBeat: () => {
        // While output is waiting to be read, a heart-beat would only queue behind it.
        if (this.#isEnding || this.#isCongested) return;
        this.#writer.heartBeat();
        this.#flushOutput();
      },
      onSilent: (silentMs) => {
        this.#log('warn', 'client silent: connection closed', { silentMs: Math.round(silentMs) });
        this.#connection.destroy();
      },
    });
    this.#parser.version = this.#session.version;
    this.#attach();
  }

  /** The client is accepted if no other connection uses its client-id, which may take time to determine. */
  #handleClientIdRequest(): void {
    this.#attach();
    this.#admission.limitWait('its client-id is in use by a client that is silent');
  }

  #attach(): void {
    if (this.#isAttached) return;
    this.#isAttached = true;
    this.#port.attach(this.#session.id, this);
  }

  /**
   * Another connection with the same login requests this client's client-id. If this client's machine does not respond,
   * the connection is closed and the other one takes over. If it responds, this client keeps the id, unless its
   * heart-beats are overdue: then they decide.
   */
  #probeClient(): void {
    if (!this.#session.isConnected || this.#probe.isRunning) return;
    if (this.#session.version !== '1.0') {
      this.#writer.heartBeat();
      this.#flushOutput();
    }
    this.#probe.begin((isAnswering) => {
      if (this.#isClosed || !this.#session.isConnected) return;
      if (!isAnswering) {
        const reason = 'another connection takes over its client-id';
        this.#log('warn', 'client silent: connection closed', { reason });
        this.#connection.destroy();
      } else if (this.#heartBeats?.isOverdue !== true) {
        this.#port.submit({ type: 'confirmClient', session: this.#session.id });
      }
    });
  }

  /** Hands the connection over to the links. Only the connection count stays with this object. */
  #becomeLink(link: string): void {
    this.#stopServing();
    this.#flushOutput();
    const successor = new ResumedConnection(this.#connection, this.#options.clock);
    this.#successor = successor;
    this.#incomingLink = { link, access: this.#session.access, connection: successor, onClosed() {} };
    this.#options.onLink?.(this.#incomingLink);
  }

  #handleData(chunk: Uint8Array): void {
    if (this.#successor !== null) return this.#successor.transportHandlers.data(chunk);
    this.#heartBeats?.recordReceived();
    if (this.#session.isFinishing) return this.#lingering.discard(chunk);
    const isIdle = this.#session.isConnected && this.#session.unansweredCount === 0;
    if (this.#parser.feed(chunk) || !isIdle) this.#processInput();
  }

  #processInput(): void {
    if (this.#successor !== null || this.#frameQueue.isProcessing || this.#isClosed || this.#session.isFinishing)
      return;
    const isExhausted = this.#frameQueue.processFrames();
    this.#setReading(isExhausted || this.#session.isFinishing);
    if (isExhausted && this.#hasInputEnded && !this.#frameQueue.hasWaitingFrames)
      this.#session.handleInputEnd(this.#parser.isMidFrame);
    this.#idleTransactionTimer.ensureRunning();
    this.#flushAtTurnEnd();
    this.#advanceClose();
  }

  #setReading(reading: boolean): void {
    // During the login check input is still received, up to a limit, because a closed connection is not detected while
    // paused.
    const awaitsLogin = this.#session.isAdmitting && this.#parser.bufferedBytes < READ_AHEAD_BYTES;
    const isPaused = !reading && !awaitsLogin;
    if (isPaused && !this.#isPaused) this.#connection.pause();
    else if (!isPaused && this.#isPaused) this.#connection.resume();
    this.#isPaused = isPaused;
    if (reading !== this.#isReading) this.#heartBeats?.setReading(reading);
    this.#isReading = reading;
  }

  #handleInputEnd(): void {
    if (this.#successor !== null) return this.#successor.transportHandlers.end();
    this.#hasInputEnded = true;
    this.#processInput();
  }

  /** Called after all earlier input has been read. */
  #handleTooLong(): void {
    if (this.#successor !== null) return this.#connection.destroy();
    const { bodyBytes } = this.#options.limits;
    const message = `The message is too long: a body may have ${bodyBytes} bytes`;
    this.#session.failParsing(new StompError('body-too-large', message));
    this.#advanceClose();
  }

  #flushAtTurnEnd(): void {
    if (this.#isFlushScheduled || this.#writer.pendingBytes === 0) return;
    this.#isFlushScheduled = true;
    this.#options.clock.atTurnEnd(() => {
      this.#isFlushScheduled = false;
      this.#flushOutput();
      this.#advanceClose();
    });
  }

  #flushOutput(): void {
    if (this.#isClosed || this.#writer.pendingBytes === 0) return;
    const connection = this.#connection;
    let hasCapacity = true;
    connection.cork();
    if (connection.writeMessage === undefined) {
      for (const chunk of this.#writer.take()) hasCapacity = connection.write(chunk);
    } else for (const message of this.#writer.takeMessages()) hasCapacity = connection.writeMessage(message);
    connection.uncork();
    this.#heartBeats?.recordSent();
    if (connection.bufferedBytes > this.#options.flow.outputBytesMax) {
      this.#log('warn', 'client does not read: connection closed', { unreadBytes: connection.bufferedBytes });
      return connection.destroy();
    }
    this.#isCongested = !hasCapacity;
    if (hasCapacity) this.#session.settlements.settleWritten();
  }

  #handleDrain(): void {
    if (this.#successor !== null) return this.#successor.transportHandlers.drain();
    this.#isCongested = false;
    this.#session.settlements.settleWritten();
    this.#port.notifyOutputDrained(this.#session.id);
    if (!this.#isReading) this.#processInput();
  }

  /** Ends the connection step by step. Called after every event that may have brought the session closer to its end. */
  #advanceClose(): void {
    if (this.#isClosed || this.#isEnding || this.#successor !== null || !this.#session.isFinishing) return;
    this.#parser.close();
    if (!this.#session.isOver) {
      if (this.#isFinishing) return;
      this.#isFinishing = true;
      this.#setReading(true);
      this.#setDeadline(this.#options.flow.finishMs, () => {
        this.#session.finishNow();
        this.#advanceClose();
      });
      return;
    }
    this.#isEnding = true;
    const { refusal } = this.#session;
    if (refusal !== null) this.#log('info', 'client refused, connection closed', { refusal });
    this.#stopServing();
    this.#flushOutput();
    this.#connection.end();
    this.#setReading(true);
    this.#lingering.begin();
  }

  #setDeadline(delayMs: number, callback: () => void): void {
    this.#deadline?.cancel();
    this.#deadline = this.#options.clock.setTimer(delayMs, callback);
  }

  /** Cancels all timers and stops processing frames. */
  #stopServing(): void {
    this.#heartBeats?.stop();
    this.#deadline?.cancel();
    this.#lingering.cancel();
    this.#admission.endWait();
    this.#session.access.token?.watch(null);
    this.#probe.cancel();
    this.#frameQueue.close();
    this.#idleTransactionTimer.close();
  }

  #handleClose(error: NetworkError | null): void {
    this.#isClosed = true;
    if (this.#successor !== null) {
      this.#parser.close();
      this.#successor.transportHandlers.close(error);
      this.#incomingLink?.onClosed();
      return this.#options.onClosed();
    }
    this.#admission.cancelLoginCheck();
    this.#frameQueue.processRemaining();
    this.#stopServing();
    this.#parser.close();
    this.#session.lost();
    if (error?.code === 'timeout') this.#log('warn', 'client silent: connection closed', { reason: error.message });
    this.#log('debug', 'client connection closed', { error: error?.code, reason: error?.message });
    this.#options.onClosed();
  }

  #log(level: 'debug' | 'info' | 'warn', message: string, fields: LogFields): void {
    const { log, session } = this.#options;
    const user = this.#session.user ?? undefined;
    log[level](message, { session, user, client: formatAddress(this.#connection.remote), ...fields });
  }
}

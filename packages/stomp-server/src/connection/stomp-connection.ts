import { formatAddress, InputScheduler, ResumedConnection, sleep } from '@lockstep/kernel';
import { FrameParser, FrameWriter } from '../codec/index.ts';
import { FrameReservation } from '../frame-reservation.ts';
import { messageTooLong, missedHeartBeats } from '../session/frame-error.ts';
import { Session } from '../session/session.ts';
import { ClientAdmission } from './client-admission.ts';
import { FrameQueue } from './frame-queue.ts';
import { HeartBeats } from './heart-beats.ts';
import { Lingering } from './lingering.ts';
import { OutputQueue } from './output-queue.ts';
import { ReadingWatch } from './reading-watch.ts';
import { SessionDeadlines } from './session-deadlines.ts';
import { TakeoverProbe } from './takeover-probe.ts';
import { mayRead } from '@lockstep/core';
import type { Access, BrokerPort, ClientProtocol, Effect, SessionEndpoint } from '@lockstep/core';
import type { Connection, ConnectionHandlers, NetworkError } from '@lockstep/kernel';
import type { Frame } from '../codec/index.ts';
import type { FrameError } from '../session/frame-error.ts';
import type { HeartBeat } from './heart-beats.ts';
import type { ClientLog, IncomingLink, SessionHandlers, StompConnectionOptions } from './stomp-connection-options.ts';
import type { OwnedBranches } from '../session/transactions/branch-handler.ts';

/** Input after a CONNECT that is buffered while the login is checked, bytes. */
const readAheadBytes = 64 * 1024;
/** Behind this much unsent output, a heart-beat would tell the client nothing. */
const congestedBytes = 16 * 1024;
/** Behind this much unsent output, `writeUnrequested` waits, and looks again at this interval. */
const unrequestedBytesMax = 256 * 1024;
const unrequestedPollMs = 50;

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
  readonly #output: OutputQueue;
  readonly #admission: ClientAdmission;
  readonly #deadlines: SessionDeadlines;
  readonly #lingering: Lingering;
  readonly #reading: ReadingWatch;
  /** `finishing`: the session waits for replies or output before its last frame, which is written in `lingering`. */
  #state: 'serving' | 'finishing' | 'lingering' | 'closed' = 'serving';
  /** The result of `Access.hold`. */
  #releaseAccess: (() => void) | undefined;
  /** Null until the client is connected, and if the client uses no heart-beats. */
  #heartBeats: HeartBeats | null = null;
  /** Null until another connection requests the client-id. */
  #probe: TakeoverProbe | null = null;
  /** Whether the client's frames are processed as they arrive. */
  #isReading = true;
  /** Whether the connection is paused. */
  #isPaused = false;
  /** The input or the connection has ended, which may be handled in a later turn. */
  #isLeaving = false;
  #hasInputEnded = false;
  #isStopping = false;
  #isDroppedForMemory = false;
  #isFlushScheduled = false;
  #refusals = 0;
  /** Not null after the connection has become a link. */
  #link: { readonly incoming: IncomingLink; readonly handlers: ConnectionHandlers } | null = null;

  constructor(connection: Connection, port: BrokerPort, options: StompConnectionOptions) {
    this.#connection = connection;
    this.#port = port;
    this.#options = options;
    this.#writer = new FrameWriter({ frameEnd: connection.writeMessage === undefined ? 'nul-lf' : 'nul' });
    const { limits, turns = new InputScheduler(options.clock) } = options;
    const { headerBytes: headerBytesMax, headers: headersMax, bodyBytes: bodyBytesMax } = limits;
    const reservation = this.#createReservation();
    this.#parser = new FrameParser({ headerBytesMax, headersMax, bodyBytesMax }, reservation, true);
    this.#session = new Session(options, this.#writer, port, {
      checkLogin: (claim) => {
        const { remote, certifiedNames } = connection;
        const from = { remote, certifiedNames, isLeaving: () => this.#hasInputEnded };
        this.#admission.checkLogin(claim, from, () => this.resume());
      },
      onAttached: () => port.attach(options.session, this),
      onConnected: (heartBeat) => this.#handleConnected(heartBeat),
      onLink: options.onLink && ((link) => this.#becomeLink(link)),
      onTransactionBegun: () =>
        this.#deadlines.watchTransactions(() => this.#isReading && !this.#frameQueue.hasWaitingFrames),
      onCompleted: (request, outcome) => {
        this.#session.complete(request, outcome);
        this.recheckAccess();
        this.flush();
      },
      writeUnrequested: (write) => this.#writeUnrequested(write),
      onWaitEnded: () => this.resume(),
      onRefused: (code) => options.producers.countRefusal(code),
      onContinued: (refusal) => this.#logRefusal(refusal),
      onUnsubscribing: (subscription) => this.#output.withdraw(subscription),
      onUnsubscribeWaiting: () => this.#deadlines.limitOutputWait(),
      onEnding: () => {
        this.#output.withdraw(null);
        this.#flushAtTurnEnd();
      },
    });
    this.#output = new OutputQueue(connection, this.#writer, this.#session);
    this.#admission = new ClientAdmission(this.#session, port, options, this.#log);
    const { clock, flow } = options;
    const client = { connection, output: this.#output, session: this.#session, clock, flow, log: this.#log };
    this.#reading = new ReadingWatch({ ...client, expectsHeartBeats: () => this.#heartBeats?.isExpected === true });
    this.#deadlines = new SessionDeadlines(this.#session, clock, flow, this.#reading);
    this.#lingering = new Lingering(connection, clock, flow, this.#reading);
    this.#frameQueue = new FrameQueue({
      ...options,
      session: this.#session,
      parser: this.#parser,
      reservation,
      port,
      endpoint: this,
      turns,
      isWebSocket: connection.writeMessage !== undefined,
      onConnectBlocked: () => this.#admission.limitWait(),
      onIdle: () => this.#setReading(true),
      onStillBlocked: () => this.#checkBlockedConsumer(),
    });
    this.#start(turns);
  }

  #createReservation(): FrameReservation {
    return new FrameReservation(this.#options.budget, {
      clock: this.#options.clock,
      waitMsMax: () => this.#budgetWaitMs,
      isPaused: () => this.#isPaused,
      onWaitEnded: () => this.#frameQueue.resumeArrivingFrame(),
    });
  }

  /** See `ReservationOwner.waitMsMax`. */
  get #budgetWaitMs(): number {
    return this.#session.isConnected && this.inputBytes === 0 ? this.#options.limits.sendWaitMs : 0;
  }

  /**
   * Tells the transport how long its next message may wait for the input budget. It must not wait while the parser is
   * inside a frame, because that frame may already hold some of the budget.
   */
  #limitMessageWait(): void {
    this.#connection.limitMessageWait?.(this.#parser.isMidFrame ? 0 : this.#budgetWaitMs);
  }

  /** Routes the transport's events: to this object, or to the link that has taken over the connection. */
  #start(turns: InputScheduler): void {
    const handlers: SessionHandlers = {
      data: (chunk) => (this.#link === null ? this.#handleData(chunk) : this.#link.handlers.data(chunk)),
      frames: (frames) => this.#handleFrames(frames),
      receiving: () => (this.#link === null ? this.#heartBeats?.noteReceived() : this.#link.handlers.receiving?.()),
      drain: () => this.#link?.handlers.drain(),
      sent: () => (this.#link === null ? this.#handleSent() : this.#link.handlers.sent?.()),
      outputClosed: () => (this.#link === null ? this.#handleOutputClosed() : this.#link.handlers.outputClosed?.()),
      tooLong: (unit) => (this.#link === null ? this.#handleTooLong(unit) : this.#connection.destroy()),
      end: () => {
        this.#isLeaving = true;
        turns.runClose(() => (this.#link === null ? this.#handleInputEnd() : this.#link.handlers.end()));
      },
      close: (error) => {
        this.#isLeaving = true;
        turns.runClose(() => this.#handleClose(error));
      },
    };
    this.#connection.start(handlers);
  }

  handleEffect(effect: Effect): void {
    if (effect.type === 'contested') return this.#probeClient();
    if (effect.type === 'deliver') this.#session.followAccess();
    if (effect.type !== 'deliver') this.#output.separate();
    else if (this.#output.isClosed) return;
    else this.#output.beginMessage(effect.subscription);
    this.#session.handleEffect(effect);
    this.#output.endMessage();
  }

  get isReceiving(): boolean {
    return !this.#isLeaving && !this.#session.isFinishing && !this.#output.isClosed;
  }

  /** Whether the client could lose messages if the connection closed before the client has closed it. */
  get hasUnrepeatableOutput(): boolean {
    return this.#session.context.deliveries.unrepeatable > 0 && this.#state !== 'closed';
  }

  /** See `ReadingWatch.messagesAtStake`. */
  get messagesAtStake(): number {
    return this.#reading.messagesAtStake;
  }

  /** Whether the client is likely to send more after its session's end. A closed socket would answer with a reset. */
  get keepsSending(): boolean {
    return this.#heartBeats?.isExpected === true || this.#lingering.hasRecentInput;
  }

  /** Ends the session in order, because the node stops. */
  finish(): void {
    this.#isStopping = true;
    if (!this.hasUnrepeatableOutput) this.#lingering.shorten();
    if (this.#session.isConnected) this.#session.finish(null);
  }

  /** Closes the connection at once. Messages that the operating system has not accepted return to their queues. */
  destroy(): void {
    this.#connection.destroy();
    this.#output.close();
  }

  get client(): string {
    return formatAddress(this.#connection.remote);
  }

  get protocol(): ClientProtocol {
    const transport = this.#connection.writeMessage === undefined ? 'tcp' : 'websocket';
    const { usesTls: tls = false, translatedFrom } = this.#options;
    if (translatedFrom !== undefined) return { transport, tls, protocol: translatedFrom };
    return { transport, tls, protocol: 'stomp', stompVersion: this.#writer.version };
  }

  get user(): string | null {
    return this.#session.context.access.user;
  }

  get clientId(): string | null {
    return this.#session.context.clientId;
  }

  get host(): string {
    return this.#session.context.broker.host;
  }

  get groups(): readonly string[] {
    return this.#session.context.access.groups ?? [];
  }

  get isRestricted(): boolean {
    return this.#session.context.restricted !== null;
  }

  /** The byte limit of the prefetch window of the subscription with this `id`; Infinity: there is none. */
  windowBytesOf(id: string): number {
    return this.#session.context.deliveries.findById(id)?.prefetchBytes ?? Infinity;
  }

  /** See `ChosenNames.ownChosenNameOf`. */
  ownChosenNameOf(fullName: string): string | null {
    return this.#session.context.named.ownChosenNameOf(fullName);
  }

  get branches(): OwnedBranches {
    return this.#session.transacting.branches;
  }

  get waitsFor(): readonly string[] {
    return this.#frameQueue.waitsFor;
  }

  get unsentBytes(): number {
    return this.#output.unsentBytes;
  }

  get unacknowledged(): number {
    return this.#session.context.deliveries.byAckId.size + (this.#options.countReleased?.() ?? 0);
  }

  get subscriptionCount(): number {
    return this.#session.context.deliveries.count;
  }

  get hasConsumedQueue(): boolean {
    return this.#session.context.deliveries.hasConsumedQueue;
  }

  get settlementCount(): number {
    return this.#session.context.deliveries.settlementCount;
  }

  get outputBytes(): number {
    return this.#output.keptBytes;
  }

  get inputBytes(): number {
    return this.#session.context.transactions.chargedBytes + this.#frameQueue.waitingBytes;
  }

  dropUnread(): void {
    this.#isDroppedForMemory = true;
    this.#closeUnread('the node needs the memory of its output: lower prefetch-count, or raise limits.processBytes');
  }

  #closeUnread(reason?: string): void {
    this.#log('warn', 'client does not read: connection closed', { unreadBytes: this.#output.unsentBytes, reason });
    this.destroy();
  }

  flush(): void {
    this.#limitMessageWait();
    this.#flushOutput();
    // Replies may have made capacity for more requests.
    if (!this.#isReading || this.#frameQueue.hasWaitingFrames) this.resume();
  }

  /** Processes as much of the received input as possible. */
  resume(): void {
    const session = this.#session;
    if (session.isFinishing || this.#state === 'closed' || this.#frameQueue.isProcessing) return;
    const isExhausted = this.#frameQueue.processFrames();
    this.#limitMessageWait();
    const isReading = isExhausted || session.isFinishing;
    if (!isReading || !this.#isReading) this.#setReading(isReading);
    if (isExhausted && this.#hasInputEnded && !this.#frameQueue.hasWaitingFrames)
      session.handleInputEnd(this.#parser.isMidFrame);
    if (this.#writer.pendingBytes > 0) this.#flushAtTurnEnd();
  }

  abandon(): void {
    this.#session.drop('abandoned');
    this.#advanceClose();
  }

  recheckAccess(): void {
    this.#session.recheckAccess();
  }

  get access(): Access {
    return this.#session.context.access;
  }

  findAccessRefusal(access: Access): string | null {
    return this.#session.findAccessRefusal(access)?.message ?? null;
  }

  readonly mayRead = (queue: string): boolean => mayRead(this.#session.context.access, queue);

  #handleConnected(heartBeat: HeartBeat): void {
    this.#admission.cancelTimers();
    this.#parser.version = this.#writer.version;
    this.#session.context.access.token?.watch(() => this.recheckAccess());
    this.#releaseAccess = this.#session.context.access.hold?.();
    if (heartBeat.sendMs === 0 && heartBeat.receiveMs === 0) return;
    const timers = this.#options.heartBeatTimers ?? this.#options.clock;
    this.#heartBeats = new HeartBeats(heartBeat, timers, {
      sendHeartBeat: () => {
        if (!this.#session.isOver) this.#sendHeartBeat();
      },
      onSilent: (silentMs) => {
        // A client need not send anything after its DISCONNECT.
        if (!this.#session.isFinishing) this.#endSilent(missedHeartBeats(heartBeat.receiveMs), silentMs);
      },
    });
  }

  #sendHeartBeat(): void {
    if (this.#output.unsentBytes >= congestedBytes) return;
    this.#output.separate();
    this.#writer.heartBeat();
    this.#flushOutput();
  }

  /**
   * The session of a blocked producer lasts until its frames are processed. If the client has gone meanwhile, its
   * subscriptions must not keep messages from other consumers.
   */
  #checkBlockedConsumer(): void {
    if (this.#session.context.deliveries.count === 0) return;
    const isGone = this.#hasInputEnded || this.#output.isClosed;
    if (isGone && !this.#frameQueue.hasWaitingSettlements) this.#session.subscribing.unsubscribeAll();
    // ACKs or NACKs are among the waiting frames, and must take effect before the subscriptions end. Closing the
    // connection processes the waiting frames first.
    else if (this.#output.isClosed) this.destroy();
    // A heart-beat tests whether the client has gone, because a closed socket answers it with a reset. STOMP 1.0 has no
    // heart-beats.
    else if (this.#port.isAccepting && this.#writer.version !== '1.0') this.#sendHeartBeat();
  }

  #probeClient(): void {
    this.#probe ??= new TakeoverProbe(this.#options.clock, {
      connection: this.#connection,
      session: this.#session,
      flushOutput: () => this.#flushOutput(),
      hasOverdueHeartBeats: () => this.#heartBeats?.isOverdue === true,
      onSilent: () => this.#dropUnreachable(),
    });
    this.#probe.start();
  }

  /**
   * Ends the session of a client whose promised heart-beats have stopped. The client may be alive with slow timers, as
   * in a browser's hidden tab, so it gets an ERROR with the reason.
   */
  #endSilent(refusal: FrameError, silentMs: number): void {
    this.#log('warn', 'client silent: connection closed', { silentMs: Math.round(silentMs) });
    this.#frameQueue.processRemaining();
    this.#session.finishNow(refusal);
    this.#advanceClose(refusal.message);
  }

  #dropUnreachable(): void {
    this.#log('warn', 'client silent: connection closed', { reason: 'another connection takes over its client-id' });
    if (!this.hasUnrepeatableOutput) return this.destroy();
    // The client has got messages that no queue keeps. It may only be too busy to answer the probe, so its session
    // ends, but the connection stays open for it to read the rest.
    this.#frameQueue.processRemaining();
    this.#session.drop('lost');
  }

  /**
   * Hands the connection over to the links. This object only forwards the transport's events, and reports the close, so
   * that the node's count of connections stays right.
   */
  #becomeLink(link: string): void {
    this.#stopServing();
    this.#flushOutput();
    const connection = new ResumedConnection(this.#connection, this.#options.clock);
    const incoming = { link, access: this.#session.context.access, connection, onClosed() {} };
    this.#link = { incoming, handlers: connection.transportHandlers };
    this.#options.onLink?.(incoming);
  }

  #handleData(chunk: Uint8Array): void {
    this.#heartBeats?.noteReceived();
    if (this.#reading.inputs++ === 0) this.#options.onFirstInput?.(chunk, this.#connection);
    const session = this.#session;
    if (session.isFinishing) this.#lingering.discard(chunk.length);
    else if (this.#parser.feed(chunk) || !session.isConnected || session.context.unanswered.count > 0) this.resume();
  }

  #handleFrames(frames: Frame[]): void {
    this.#heartBeats?.noteReceived();
    this.#reading.inputs++;
    if (this.#session.isFinishing) return this.#lingering.discard(frames.reduce((bytes, { size }) => bytes + size, 0));
    this.#parser.add(frames);
    this.resume();
  }

  #setReading(reading: boolean): void {
    // During the login check input is still received, up to a limit, because a closed connection is not detected while
    // paused.
    const awaitsLogin = this.#session.isAdmitting && this.#parser.bufferedBytes < readAheadBytes;
    const isPaused = !reading && !awaitsLogin;
    if (isPaused && !this.#isPaused) this.#connection.pause();
    else if (!isPaused && this.#isPaused) this.#connection.resume();
    this.#isPaused = isPaused;
    if (reading !== this.#isReading) this.#heartBeats?.setReading(reading);
    this.#isReading = reading;
  }

  #handleInputEnd(): void {
    this.#hasInputEnded = true;
    this.resume();
    if (!this.#port.isAccepting && this.#frameQueue.hasWaitingFrames) this.#session.subscribing.drainAbandoned();
  }

  /** Called after all earlier input has been read. */
  #handleTooLong(unit: 'bytes' | 'fragments'): void {
    this.#session.finish(messageTooLong(unit, this.#options.limits.bodyBytes));
    // The transport may close before the end of the turn.
    this.#advanceClose();
  }

  async #writeUnrequested(write: () => void): Promise<void> {
    if (this.#session.isFinishing) return;
    this.#output.separate();
    write();
    this.#flushOutput();
    while (!this.#session.isFinishing && this.unsentBytes > unrequestedBytesMax)
      await sleep(this.#options.clock, unrequestedPollMs);
  }

  #flushAtTurnEnd(): void {
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    this.#options.clock.atTurnEnd(() => {
      this.#isFlushScheduled = false;
      this.#flushOutput();
      if (this.#session.isFinishing) this.#advanceClose();
    });
  }

  #flushOutput(): void {
    if (this.#state === 'closed') return;
    if (this.#writer.pendingBytes > 0) this.#heartBeats?.noteSent();
    this.#output.flush();
    if (this.#output.unsentBytes > this.#options.flow.outputBytesMax) this.#closeUnread();
  }

  #handleSent(): void {
    const wasWaiting = this.#state === 'finishing' && this.#session.subscribing.awaitsOutput;
    this.#flushOutput();
    if (wasWaiting) this.#deadlines.limitFinishing();
    this.#handleLessOutput();
  }

  #handleOutputClosed(): void {
    this.#output.close();
    this.#handleLessOutput();
  }

  #handleLessOutput(): void {
    this.#port.notifyOutputDrained(this.#options.session);
    if (!this.#isReading) this.resume();
  }

  /** Ends the connection step by step, as far as its session has ended. `silence`: why the client counts as dead. */
  #advanceClose(silence?: string): void {
    if (this.#state === 'lingering' || this.#state === 'closed' || this.#link !== null) return;
    this.#parser.close();
    this.#limitMessageWait();
    if (!this.#session.isOver) {
      if (this.#state === 'finishing') return;
      this.#state = 'finishing';
      this.#setReading(true);
      return this.#deadlines.limitFinishing();
    }
    this.#state = 'lingering';
    const { refusal } = this.#session;
    if (refusal !== null && silence === undefined) this.#log('info', 'client refused, connection closed', { refusal });
    this.#stopServing();
    this.#output.end(silence);
    this.#setReading(true);
    if ((this.#isStopping || silence !== undefined) && !this.hasUnrepeatableOutput) this.#lingering.shorten();
    this.#lingering.begin();
  }

  /** Cancels all timers and stops processing frames. */
  #stopServing(): void {
    this.#heartBeats?.stop();
    this.#probe?.cancel();
    this.#deadlines.cancel();
    this.#lingering.cancel();
    this.#admission.cancelTimers();
    this.#session.context.access.token?.watch(null);
    this.#releaseAccess?.();
    this.#frameQueue.close();
  }

  #handleClose(error: NetworkError | null): void {
    this.#state = 'closed';
    if (this.#link !== null) {
      this.#parser.close();
      this.#link.handlers.close(error);
      this.#link.incoming.onClosed();
      return this.#options.onClosed();
    }
    this.#admission.cancelLoginCheck();
    this.#output.close();
    this.#port.notifyOutputDrained(this.#options.session);
    this.#frameQueue.processRemaining();
    this.#stopServing();
    this.#parser.close();
    this.#session.drop(this.#isDroppedForMemory ? 'turned-away' : 'lost');
    if (error?.code === 'timeout') this.#log('warn', 'client silent: connection closed', { reason: error.message });
    this.#log('debug', 'client connection closed', { error: error?.code, reason: error?.message });
    this.#options.onClosed();
  }

  /** A client can cause refusals as fast as it sends, so only the 1st, the 10th, the 100th and so on are logged. */
  #logRefusal(refusal: string): void {
    if (Number.isInteger(Math.log10(++this.#refusals)))
      this.#log('info', 'frame refused', { refusal, refusals: this.#refusals });
  }

  readonly #log: ClientLog = (level, message, fields) => {
    const { log, session } = this.#options;
    log[level](message, { session, user: this.user ?? undefined, client: this.client, ...fields });
  };
}

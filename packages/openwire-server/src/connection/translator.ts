import { HeartBeats } from '@lockstep/stomp-server';
import { BudgetShare } from '@lockstep/kernel';
import type { InputBudget, Timer } from '@lockstep/kernel';
import type { Frame } from '@lockstep/stomp-server/codec';

import { MalformedData } from '../codec/data-reader.ts';
import { layouts } from '../codec/layouts.ts';
import { decodeCommandHead, decodeMessageStart, decodeStructure } from '../codec/structures.ts';
import { JmsRefusal, unsupportedJmsFeature } from '../jms-refusal.ts';
import { bodyTooLarge, javaTextBytesMax } from '../messages/jms-bodies.ts';
import { WireMessageIds } from '../messages/message-ids.ts';
import { ClientCommands } from '../session/client-commands.ts';
import { JmsCommands } from '../session/jms-commands.ts';
import { oldestWireVersion } from '../session/older-clients.ts';
import { Restoration } from '../session/restoration.ts';
import { refusalOfError, StompRequests } from '../session/stomp-requests.ts';
import { refuseOversizedHeaders } from '../stomp-headers.ts';
import { connectHeaders } from './connect-request.ts';
import { brokerOffer, readClientOffer, wireVersion } from './handshake.ts';
import type { WireFrame } from '../codec/frame-splitter.ts';
import type { AnyStructure, CommandHead, Structure } from '../codec/layouts.ts';
import type { ClientOffer } from './handshake.ts';
import type { OpenWireOptions } from './openwire-options.ts';

/*
 * The life of a connection:
 *
 *            WireFormatInfo           ConnectionInfo               CONNECTED         RemoveInfo
 *   greeting --------------> greeted ---------------> logging-in ------------> open -----------> leaving
 *                              ^                                                                   | RECEIPT
 *                              |    a new STOMP session              a further frame, or a second  v
 *                              +---------------------- renewing <----------------------------- logged-out
 *
 * Most clients close the socket after their logout. ActiveMQ's resource adapter keeps it in a pool, and logs in again.
 *
 * Each of the first four phases can end in `refusing`.
 * A client with `failover:` connects again as soon as its connection closes, and repeats what it has sent. So a client
 * that is refused for good stays connected for a moment.
 */
type Phase =
  | { readonly name: 'greeting' | 'greeted' | 'leaving' | 'logged-out' }
  | { readonly name: 'renewing'; readonly login: Structure<'ConnectionInfo'> | null }
  | { readonly name: 'logging-in'; readonly login: Structure<'ConnectionInfo'> }
  | { readonly name: 'open'; readonly commands: JmsCommands; readonly isFaultTolerant: boolean }
  | { readonly name: 'refusing'; readonly refusal: JmsRefusal };

const refusingMs = 1000;
/** Shorter than the time for which the ended STOMP session keeps the connection open. */
const loggedOutMs = 1000;
/** The limit for the fields of a frame other than its properties and body, and for all frames before the login. */
const fieldBytesMax = 64 * 1024;

/**
 * After an ERROR with one of these codes, the client only has to connect again, and to repeat its unanswered commands.
 */
const passingCodes: ReadonlySet<string> = new Set([
  'unavailable',
  'outcome-unknown',
  'timed-out',
  'queue-full',
  'broker-full',
]);

/** Replaces the STOMP session's advice on heart-beats and CONNECT. */
const silence = new JmsRefusal(
  'timed-out',
  'The client has been silent for longer than its wireFormat.maxInactivityDuration, or has not used its new connection for ten minutes.',
);

function hasRoomIn(budget: InputBudget, bytes: number): boolean {
  const share = new BudgetShare(budget);
  const hasRoom = share.resize(bytes);
  share.release();
  return hasRoom;
}

export interface FaultTolerantLogin {
  /** The client keeps this id when it fails over. */
  readonly connectionId: string;
  readonly isReconnect: boolean;
}

export interface TranslatorEvents {
  /** Frames for either side have been written, or input can be read again, outside a call of the translator. */
  onWork(): void;
  /** No more frames for the STOMP session follow, and the connection is to be closed. */
  onEnd(): void;
  /** The STOMP session has ended, and the client stays. It needs a new one, of which `renew` must tell. */
  onLoggedOut(): void;
  log(level: 'info' | 'warn', message: string, fields: Record<string, string | number>): void;
}

/**
 * Translates between one JMS client and its STOMP session: it takes the frames of each side, and writes those for the
 * other into `stomp` and `client`. This class has the beginning and the end of the connection, and `JmsCommands` all
 * that lies between. It never throws because of a client's input.
 */
export class OpenWireTranslator {
  readonly stomp: StompRequests = new StompRequests();
  readonly client: ClientCommands = new ClientCommands();
  readonly #options: OpenWireOptions;
  readonly #events: TranslatorEvents;
  #phase: Phase = { name: 'greeting' };
  /** Null in the phase `greeting`. */
  #offer: ClientOffer | null = null;
  /** Limits the phases `greeting`, `logged-out` and `refusing`. */
  #timer: Timer;
  #keepAlives: HeartBeats | null = null;
  #refusals = 0;
  /** The id that the client has got last: see `OpenWireOptions.resourceId`. */
  #resourceId = '';
  #sharesResourceId = true;

  constructor(options: OpenWireOptions, events: TranslatorEvents) {
    this.#options = options;
    this.#events = events;
    this.#timer = options.clock.setTimer(options.limits.connectMs, () => events.onEnd());
  }

  /** Whether the client's next frame must wait. After a fail-over, it does not wait for the answer to its login. */
  get isWaiting(): boolean {
    const phase = this.#phase;
    if (phase.name === 'open') return phase.commands.consumers.isClosing;
    return phase.name === 'logging-in' || phase.name === 'renewing';
  }

  get isLoggedIn(): boolean {
    return this.#phase.name === 'open';
  }

  /** The number of deliveries that the client holds, and that the STOMP session has forgotten. */
  countReleased(): number {
    const consumers = this.#phase.name === 'open' ? this.#phase.commands.consumers.list() : [];
    return consumers.reduce((sum, { held }) => sum + held.releasedMessages, 0);
  }

  /** The login of a client with `failover:`, while the STOMP session checks it; otherwise null. */
  get faultTolerantLogin(): FaultTolerantLogin | null {
    const phase = this.#phase;
    if (phase.name !== 'logging-in' || !phase.login.isFaultTolerant) return null;
    const { connectionId, isReconnect } = phase.login;
    return connectionId?.value ? { connectionId: connectionId.value, isReconnect } : null;
  }

  /** Whether the connection stays open although the STOMP session has ended. */
  get delaysClose(): boolean {
    const { name } = this.#phase;
    return name === 'leaving' || name === 'logged-out' || name === 'renewing' || name === 'refusing';
  }

  get frameBytesMax(): number {
    const { bodyBytes, headerBytes } = this.#options.limits;
    return fieldBytesMax + (this.isLoggedIn ? 2 * headerBytes + javaTextBytesMax(bodyBytes) : 0);
  }

  handleClientFrame(frame: WireFrame): void {
    const phase = this.#phase;
    try {
      if (phase.name === 'refusing') return this.#repeatRefusal(frame, phase.refusal);
      if (frame.dropped !== null) return this.#refuseDropped(frame);
      const command = decodeStructure(frame.bytes);
      if (command.kind === 'ShutdownInfo') return this.#shutDown();
      if (phase.name === 'open') return this.#handleAsLatest(command, phase.commands);
      if (phase.name === 'greeted') return this.#handleBeforeLogin(command);
      if (phase.name === 'logged-out') return this.#awaitSession(command.kind === 'ConnectionInfo' ? command : null);
      if (phase.name === 'greeting') return this.#greet(command);
    } catch (error) {
      if (!(error instanceof MalformedData)) throw error;
      this.handleMalformed(error);
    }
  }

  handleMalformed({ message }: MalformedData): void {
    const refusal = new JmsRefusal('invalid-frame', `The bytes are not OpenWire ${wireVersion}: ${message}.`);
    this.#events.log('info', 'client refused, connection closed', { refusal: refusal.message });
    if (this.#phase.name !== 'greeting') this.client.report(refusal);
    this.#events.onEnd();
  }

  handleStompFrame(frame: Frame): void {
    const phase = this.#phase;
    if (frame.command === 'MESSAGE') return phase.name === 'open' ? phase.commands.deliver(frame) : undefined;
    if (frame.command === 'RECEIPT') return this.stomp.answer(frame, null);
    if (frame.command === 'CONNECTED') return phase.name === 'logging-in' ? this.#open(phase.login, frame) : undefined;
    const refusal = refusalOfError(frame);
    if (frame.header('refused') === undefined) this.#handleLastError(frame, refusal);
    else this.stomp.answer(frame, refusal);
  }

  /** Must be called when commands have been passed to the transport. */
  noteSent(): void {
    this.#keepAlives?.noteSent();
  }

  sendKeepAlive(): void {
    if (this.#phase.name !== 'greeting') this.client.send({ kind: 'KeepAliveInfo' });
  }

  /** Tells the client if `OpenWireOptions.sharedResourceId` has changed. */
  updateResourceId(): void {
    const { resourceId, sharedResourceId } = this.#options;
    if (this.isLoggedIn) this.#announce((this.#sharesResourceId ? sharedResourceId() : null) ?? resourceId);
  }

  /** A new STOMP session has begun after `onLoggedOut`. */
  renew(): void {
    const phase = this.#phase;
    if (phase.name !== 'renewing') return;
    this.#enter({ name: 'greeted' });
    if (phase.login !== null) this.#handleBeforeLogin(phase.login);
  }

  /** Stops all timers. */
  close(): void {
    this.#timer.cancel();
    this.#keepAlives?.stop();
    this.#enter({ name: 'leaving' });
  }

  #enter(phase: Phase): void {
    if (this.#phase.name === 'open') this.#phase.commands.close();
    this.#phase = phase;
  }

  /** @throws MalformedData */
  #greet(command: AnyStructure): void {
    if (command.kind !== 'WireFormatInfo') throw new MalformedData(`the first frame is a ${command.kind}`);
    const { resourceId, version, heartBeatTimers } = this.#options;
    const offer = readClientOffer(command);
    this.#timer.cancel();
    this.client.jmsPackage = offer.jmsPackage;
    this.client.send(brokerOffer(version));
    if (offer.version < oldestWireVersion) return this.#refuseClient(unsupportedJmsFeature('version'));
    this.#announce(resourceId);
    this.#offer = offer;
    this.#enter({ name: 'greeted' });
    if (offer.expectsEveryMs === 0) return;
    // `HeartBeats` sends after half of this time. The STOMP session watches the client's silence.
    const sendMs = 2 * Math.max(Math.floor(offer.expectsEveryMs / 3), 50);
    const sendHeartBeat = (): void => {
      this.sendKeepAlive();
      this.#events.onWork();
    };
    this.#keepAlives = new HeartBeats({ sendMs, receiveMs: 0 }, heartBeatTimers, { sendHeartBeat, onSilent() {} });
  }

  #announce(resourceId: string): void {
    if (resourceId === this.#resourceId) return;
    this.#resourceId = resourceId;
    const brokerId = { kind: 'BrokerId', value: `ID:${resourceId}` } as const;
    this.client.send({ kind: 'BrokerInfo', brokerId, brokerName: this.#options.broker });
  }

  /** @throws MalformedData */
  #handleBeforeLogin(command: AnyStructure): void {
    if (command.kind === 'KeepAliveInfo' || command.kind === 'ConnectionControl') return;
    if (command.kind === 'BrokerInfo') return this.#refuseClient(unsupportedJmsFeature('network'));
    if (command.kind !== 'ConnectionInfo') throw new MalformedData(`a ${command.kind} comes before the login`);
    const headers = connectHeaders(command, this.#offer!);
    const refusal = refuseOversizedHeaders(headers, this.#options.limits);
    if (refusal !== null) return this.#refuseClient(refusal, command);
    this.#enter({ name: 'logging-in', login: command });
    this.stomp.write('CONNECT', headers);
  }

  #open(login: Structure<'ConnectionInfo'>, connected: Frame): void {
    const { limits, clock, budget, serving } = this.#options;
    const { stomp, client } = this;
    const { isRestricted } = serving();
    const { isFaultTolerant, isReconnect } = login;
    const onWork = (): void => this.#events.onWork();
    const onFailed = (refusal: JmsRefusal): void => this.#refuseClient(refusal);
    const restoration = new Restoration(isReconnect, {
      clock,
      patienceMs: limits.sendWaitMs,
      onRetried: onWork,
      onFailed,
    });
    const context = {
      ...{ stomp, client, restoration, limits, clock, isFaultTolerant, isRestricted },
      ids: new WireMessageIds(connected.header('session') ?? '', {
        isFaultTolerant,
        showsIdText: this.#offer!.showsIdText,
      }),
      connectionId: login.connectionId?.value ?? '',
      windowBytesOf: (subscription: string) => serving().windowBytesOf(subscription),
      ownChosenNameOf: (fullName: string) => serving().ownChosenNameOf(fullName),
      branches: () => serving().branches,
      useOwnResourceId: () => {
        this.#sharesResourceId = false;
        this.updateResourceId();
      },
      onWork,
      hasRoomFor: (bytes: number) => hasRoomIn(budget, bytes),
      refuse: (command: CommandHead, refusal: JmsRefusal) => this.#refuseCommand(command, refusal),
      end: onFailed,
      interrupt: (cause: JmsRefusal) => this.#interrupt(cause),
    };
    this.#enter({ name: 'open', commands: new JmsCommands(context), isFaultTolerant });
    this.updateResourceId();
    client.answer(login);
    onWork();
  }

  #handleAsLatest(command: AnyStructure, commands: JmsCommands): void {
    if (this.#offer!.version > oldestWireVersion) return this.#handleCommand(command, commands);
    for (const one of commands.modernize(command)) this.#handleCommand(one, commands);
  }

  #handleCommand(command: AnyStructure, commands: JmsCommands): void {
    if (command.kind !== 'RemoveInfo' || command.objectId?.kind !== 'ConnectionId') return commands.handle(command);
    commands.transactions.close();
    commands.consumers.close(command, () => {
      if (!this.isLoggedIn) return;
      this.#enter({ name: 'leaving' });
      // The RECEIPT confirms all earlier frames, so `Connection.close` returns when the acknowledgements are stored.
      this.stomp.write('DISCONNECT', [], () => {
        this.client.answer(command);
        this.#enter({ name: 'logged-out' });
        this.#timer = this.#options.clock.setTimer(loggedOutMs, () => this.#awaitSession(null));
      });
    });
  }

  #awaitSession(login: Structure<'ConnectionInfo'> | null): void {
    this.#timer.cancel();
    this.#enter({ name: 'renewing', login });
    this.#events.onLoggedOut();
  }

  /** See `JmsContext.interrupt`. */
  #interrupt(cause: JmsRefusal): void {
    if (this.#phase.name !== 'open') return;
    const { consumers, producers } = this.#phase.commands;
    this.#events.log('info', 'client must reconnect', { reason: cause.message });
    if (producers.hasUnrepeatableSends) this.client.report(cause);
    consumers.abandonAll();
    this.#enter({ name: 'leaving' });
    this.#events.onEnd();
  }

  /** The client's last command. It usually follows the RemoveInfo of the connection. */
  #shutDown(): void {
    if (this.#phase.name === 'open') this.stomp.write('DISCONNECT', []);
    this.#enter({ name: 'leaving' });
    this.#events.onEnd();
  }

  /** @throws MalformedData */
  #refuseDropped({ bytes, length, dropped }: WireFrame): void {
    const { limits, budget } = this.#options;
    const phase = this.#phase;
    const message = phase.name === 'open' ? decodeMessageStart(bytes) : null;
    if (phase.name !== 'open' || message === null) throw new MalformedData(`a command has ${length} bytes`);
    const refusal =
      dropped === 'too-large'
        ? bodyTooLarge(limits.bodyBytes)
        : new JmsRefusal('broker-full', `The message is refused: ${budget.refusal}.`, true);
    phase.commands.producers.refuse(message, length, refusal);
  }

  /** A client can cause refusals as fast as it sends, so only the 1st, the 10th, the 100th and so on are logged. */
  #refuseCommand(command: CommandHead, refusal: JmsRefusal): void {
    if (Number.isInteger(Math.log10(++this.#refusals)))
      this.#events.log('info', 'command refused', { refusal: refusal.message, refusals: this.#refusals });
    this.client.answer(command, refusal);
  }

  /** Handles the ERROR with which the STOMP session ends. */
  #handleLastError(frame: Frame, refusal: JmsRefusal): void {
    const phase = this.#phase;
    const isPassing = passingCodes.has(refusal.code);
    if (phase.name === 'logging-in') {
      // Without an answer, a client with `failover:` tries the next node.
      if (!isPassing || !phase.login.isFaultTolerant) this.#beginRefusing(refusal, phase.login);
      return;
    }
    // The client would repeat the command on its next connection, with the same result.
    if (!isPassing) this.stomp.answer(frame, refusal);
    // `failover:` hides the closed connection, so the application must be told if it has missed something.
    const isHarmless =
      phase.name === 'open' &&
      phase.isFaultTolerant &&
      isPassing &&
      refusal.code !== 'timed-out' &&
      !phase.commands.producers.hasUnrepeatableSends;
    if (!isHarmless) this.client.report(refusal.code === 'timed-out' ? silence : refusal);
  }

  /** Refuses the client for a reason that the STOMP session does not know. */
  #refuseClient(refusal: JmsRefusal, login?: Structure<'ConnectionInfo'>): void {
    if (this.delaysClose) return;
    this.#events.log('info', 'client refused, connection closed', { refusal: refusal.message });
    // This is no sign that a message has killed the client, so its messages return before the connection counts as
    // lost.
    if (this.#phase.name === 'open') this.#phase.commands.consumers.abandonAll();
    this.#beginRefusing(refusal, login);
  }

  #beginRefusing(refusal: JmsRefusal, login?: Structure<'ConnectionInfo'>): void {
    if (login !== undefined) this.client.answer(login, refusal);
    // Nobody waits for the answer to a replayed login.
    if (login === undefined || login.isReconnect) this.client.report(refusal);
    this.#enter({ name: 'refusing', refusal });
    this.#timer = this.#options.clock.setTimer(refusingMs, () => this.#events.onEnd());
    this.#events.onWork();
  }

  /**
   * Answers the login of a client that was refused at its greeting. Only the head is read, which is the same in older
   * versions. Other commands get no answer, so that a client with `failover:` repeats them on its next connection.
   */
  #repeatRefusal({ bytes }: WireFrame, refusal: JmsRefusal): void {
    if (bytes[0] === layouts.ConnectionInfo.code) this.client.answer(decodeCommandHead(bytes), refusal);
  }
}

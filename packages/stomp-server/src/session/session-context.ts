import { Deliveries } from './deliveries/deliveries.ts';
import { ExchangeDestinations } from './names/exchange-destinations.ts';
import { ChosenNames } from './names/chosen-names.ts';
import { ServiceRequests } from './monitoring/service-requests.ts';
import type { SessionRequestOutcome } from './monitoring/service-requests.ts';
import { PendingBrokerRequests } from './pending-broker-request.ts';
import type { PendingBrokerRequest } from './pending-broker-request.ts';
import { TemporaryDestinations } from './names/temporary-destinations.ts';
import { OpenTransactions } from './transactions/transaction.ts';
import { findDenied, fullAccess, isHiddenTopic, withExistingQueues } from '@lockstep/core';
import type {
  Access,
  ConnectCredentials,
  Action,
  ManagementSource,
  Plan,
  PullWait,
  StatisticsSource,
} from '@lockstep/core';
import type { ExchangeNames, InputBudget, Random, SessionId } from '@lockstep/kernel';
import type { Frame, FrameWriter } from '../codec/index.ts';
import type { HeartBeat } from '../connection/heart-beats.ts';
import { restrictedHint } from '../restricted/open-headers.ts';
import type { RestrictedSession, RestrictedUsers } from '../restricted/restricted-users.ts';
import type { BrokerIdentity } from './connect.ts';
import type { StompLimits } from './limits.ts';
import type { MasterQuestions, ParkedFrame } from './parked-frame.ts';
import type { Subscription } from './subscribe/subscription.ts';
import { HostBroker } from './names/host-broker.ts';
import { FrameError } from './frame-error.ts';
import type { SessionBroker } from './names/host-broker.ts';

export interface SessionOptions {
  /** Never reused in the logical broker (`SessionIds`). */
  readonly session: SessionId;
  /** Source of the secrets in the names of temporary destinations. */
  readonly secrets: Pick<Random, 'below'>;
  readonly self: BrokerIdentity;
  readonly limits: StompLimits;
  /** Shared by all connections of the node. */
  readonly budget: InputBudget;
  /** Returns the exchanges of a virtual host by the settings in force. Absent: there are none. */
  readonly exchanges?: ((host: string) => ExchangeNames) | undefined;
  /** Called only for a client that is connected. Absent: requests for statistics are ordinary messages. */
  readonly statistics?: () => StatisticsSource;
  /** Called only for a client that is connected. Absent: clients can list and delete no destinations or jobs. */
  readonly management?: () => ManagementSource;
  /** Absent: this node knows all queues and messages. */
  readonly master?: MasterQuestions;
  /** Shared by all connections of the node. Absent: no user is restricted. */
  readonly restrictedUsers?: RestrictedUsers;
}

/** Tells a session's connection of the changes that need a socket or a timer. */
export interface SessionEvents {
  /** The result follows through `Session.completeLogin`, during or after this call. */
  checkLogin(claim: ConnectCredentials): void;
  /** Called once, before the first request; effects for the session may follow. */
  onAttached?(): void;
  /** CONNECTED has been written. */
  onConnected?(heartBeat: HeartBeat): void;
  /** The client is another logical broker, and the session is over. Absent: links are refused. */
  readonly onLink?: ((link: string) => void) | undefined;
  onTransactionBegun?(): void;
  /** `Session.isWaiting` has become false. */
  onWaitEnded?(): void;
  /**
   * A request that does not go to the broker is done: a new token has been checked, or one of `ServiceRequests`. The
   * connection passes this on to `Session.complete`.
   */
  onCompleted?(request: number, outcome: SessionRequestOutcome): void;
  /**
   * Calls `write`, which writes frames that no frame and no effect has caused. Resolves when the client has room for
   * more, or the session is over.
   */
  writeUnrequested?(write: () => void): Promise<void>;
  /** The broker has refused one of the client's requests. */
  onRefused?(code: string): void;
  /** The client has got an ERROR with this message, and its connection stays open. */
  onContinued?(message: string): void;
  /** The subscription ends. Its messages that have not left yet can be withdrawn during this call. */
  onUnsubscribing?(subscription: Subscription): void;
  /** An UNSUBSCRIBE waits for output. The connection limits this with `SubscribeHandler.submitUnsubscribes`. */
  onUnsubscribeWaiting?(): void;
  /**
   * `Session.isFinishing` or `Session.isOver` has become true. Messages that have not left yet can be
   * withdrawn during this call. The last frame may still follow in this turn.
   */
  onEnding?(): void;
}

/** The client never sees it. */
const notCaughtUp = new FrameError({
  code: 'unavailable',
  message: 'this node has not caught up with the master',
  needsCatchUp: true,
});

/** State shared by the frame handlers of one session. Its connection reads it, too. */
export class SessionContext {
  readonly id: SessionId;
  readonly limits: StompLimits;
  readonly writer: FrameWriter;
  readonly broker: HostBroker;
  readonly events: SessionEvents;
  /** Names the temporary destinations of this connection. */
  readonly temporaryOwner: string;
  readonly temporary: TemporaryDestinations;
  readonly exchanges: ExchangeDestinations;
  readonly deliveries: Deliveries;
  readonly transactions: OpenTransactions;
  readonly unanswered: PendingBrokerRequests = new PendingBrokerRequests();
  /** Set by CONNECT and unique among the connections; null if the client requested none. */
  clientId: string | null = null;
  /**
   * Null unless CONNECT has `on-refusal:continue`, with which the session outlives a refusal. The map then has, by
   * token, the function that completes or undoes a request when the answer comes.
   */
  completions: Map<number, (isAccepted: boolean) => void> | null = null;
  /** Set by CONNECT. */
  access: Access = fullAccess;
  /** Set by CONNECT; null: the user is not restricted. */
  restricted: RestrictedSession | null = null;
  /** The frame that waits for the master, or is being handled again; null: none. Only `Session` sets it. */
  parked: ParkedFrame | null = null;
  /** Null until `requests` is used, which most clients never cause. */
  usedRequests: ServiceRequests | null = null;
  readonly #options: SessionOptions;
  /** Null until the client uses a named temporary destination, which most never do. */
  #named: ChosenNames | null = null;

  constructor(options: SessionOptions, writer: FrameWriter, broker: SessionBroker, events: SessionEvents) {
    const { session, secrets, self, limits, budget, exchanges } = options;
    this.#options = options;
    this.id = session;
    this.limits = limits;
    this.writer = writer;
    this.broker = new HostBroker(broker);
    this.events = events;
    this.temporaryOwner = `${session}.${self.broker}`;
    this.temporary = new TemporaryDestinations(
      this.temporaryOwner,
      limits.subscriptions,
      secrets,
      (owner, command, written) => {
        const token = this.unanswered.add(command, written, undefined, 0);
        this.broker.submit({ type: 'registerOwner', session, token, owner });
      },
      (command) => this.restricted?.refuseTemporary(command) ?? null,
    );
    this.exchanges = new ExchangeDestinations(exchanges && (() => exchanges(this.broker.host)));
    this.deliveries = new Deliveries(writer, this.temporary, broker, {
      isHidden: (subscription, destination, topic) => {
        const { generation } = this.access;
        if (subscription.ownTopics?.generation !== generation)
          subscription.ownTopics = { generation, areClosed: !this.permits('readOwn', subscription.destination) };
        return isHiddenTopic(this.access, destination, topic, subscription.ownTopics.areClosed);
      },
      leaveOut: (subscription, tag) => {
        const { number, destination, hasEnded, lastPull } = subscription;
        if (hasEnded) return;
        const token = this.unanswered.add('SUBSCRIBE', destination, undefined, 0, true);
        const settlement = { subscription: number, outcome: 'auto-ack', tags: [tag] } as const;
        this.broker.submit({ type: 'settle', session, token, settlement, canWait: true });
        // The message has answered a pull. If a later pull has no reply yet, it has replaced that one.
        if (lastPull !== null && !this.unanswered.isUnanswered(lastPull)) this.submitPull(subscription, 'again');
      },
    });
    this.transactions = new OpenTransactions(limits, budget);
  }

  get named(): ChosenNames {
    return (this.#named ??= new ChosenNames(this, this.#options));
  }

  get requests(): ServiceRequests {
    return (this.usedRequests ??= new ServiceRequests(this));
  }

  /** The node's services that carry out `requests`. */
  get services(): Pick<SessionOptions, 'self' | 'statistics' | 'management' | 'master'> {
    return this.#options;
  }

  /** The client has sent DISCONNECT. */
  deleteNamed(): void {
    this.#named?.deleteAll();
  }

  get continuesAfterRefusals(): boolean {
    return this.completions !== null;
  }

  /** See the request `pull`. */
  submitPull(subscription: Subscription, wait: PullWait | 'again', receipt?: string): void {
    const token = this.unanswered.add('SUBSCRIBE', subscription.destination, receipt, 0);
    if (wait !== 'again') subscription.lastPull = token;
    this.broker.submit({ type: 'pull', session: this.id, token, subscription: subscription.number, wait });
  }

  /** Counts the session of a restricted user, or returns the reason to refuse it. */
  restrict(users: RestrictedUsers | undefined, address: string): FrameError | null {
    const { restriction } = this.access;
    const entered = restriction ? users?.enter(this, restriction, address) : undefined;
    if (entered instanceof FrameError) return entered;
    this.restricted = entered ?? null;
    return null;
  }

  /**
   * Returns null if this node has caught up with the master since the present frame arrived. Otherwise the handler
   * returns the result like a refusal, before it changes anything, and the frame waits as a `ParkedFrame`.
   */
  requireCatchUp(): FrameError | null {
    return this.parked?.hasCaughtUp === true ? null : notCaughtUp;
  }

  /** Returns the error if the client fails a check of the plan; otherwise null. */
  check(command: string, plan: Plan, access: Access = this.access): FrameError | null {
    const checks = this.parked === null ? plan : withExistingQueues(plan, this.parked.queuesAtMaster);
    const denied = this.#findDenied(access, checks);
    if (denied === null) return null;
    const {
      check: { role, action },
      denial,
    } = denied;
    const needsQueue = denial.permission === 'create' && (action === 'read' || action === 'write');
    return new FrameError({
      code: 'forbidden',
      message: `${command}${role === undefined ? '' : `: ${role}`} ${denied.reason}`,
      hint: denial.isRestricted
        ? restrictedHint
        : 'An administrator grants permissions with `lockstep permissions set`, or with `permissions` in the configuration.',
      ...(needsQueue && { unknownQueue: denial.destination! }),
    });
  }

  /**
   * Checks a single action. It serves those parts of a frame that are skipped, and not refused, if the permission is
   * missing.
   */
  permits(action: Action, destination: string | null): boolean {
    return this.#findDenied(this.access, [{ action, destination }]) === null;
  }

  #findDenied(access: Access, plan: Plan): ReturnType<typeof findDenied> {
    return findDenied(access, this.#named?.withoutHeld(plan) ?? plan, this.temporaryOwner);
  }

  /**
   * Lets the broker check a plan again when this node has caught up with the master. The rights to a durable
   * subscription depend on its owner and topics, which a slave may not know yet. Undefined: the broker has no users.
   */
  recheckOf(makePlan: () => Plan): (() => string | null) | undefined {
    if (this.access.owner === null) return undefined;
    return () => this.#findDenied(this.access, makePlan())?.reason ?? null;
  }

  /**
   * Removes from a refusal the names that the user may not see. A refusal can name a queue that the client has not
   * addressed, such as a full queue that collects the client's topic.
   */
  withoutHiddenNames(refusal: string, { destination }: PendingBrokerRequest): string {
    return refusal.replace(/(?<=^|: )\/\S+(?=: )/g, (name) => {
      const start = name.replace(/\.{3}$/, '');
      const isOwn = start === name ? destination.split(',').includes(name) : destination.includes(start);
      // The missing end of a shortened name could change the permission, so such a name needs `see` for the whole
      // broker.
      return isOwn || this.permits('see', start === name ? name : null) ? name : 'a receiving queue';
    });
  }

  /** Writes the receipt immediately, for frames that affect only this session. */
  writeReceipt(frame: Frame): null {
    const receipt = frame.header('receipt');
    if (receipt !== undefined) this.writer.receipt(receipt);
    return null;
  }

  /**
   * Writes the receipt after those of earlier requests, for frames that need no request but may repeat an earlier
   * request that is not durable yet.
   */
  writeReceiptInOrder(frame: Frame): null {
    const receipt = frame.header('receipt');
    if (receipt === undefined) return null;
    if (this.unanswered.attachReceipt(receipt)) this.expedite();
    else this.writer.receipt(receipt);
    return null;
  }

  /**
   * Called when the client begins to wait for the answers to its requests, as after a DISCONNECT. The broker may delay
   * a request that has no receipt, and this call asks it not to.
   */
  expedite(): void {
    if (this.unanswered.canWait) this.broker.submit({ type: 'expedite', session: this.id });
  }
}

import type {
  BrokerPort,
  DestinationPolicy,
  DestinationSendStatus,
  DurableChange,
  DurableRequest,
  Request,
} from '@lockstep/core';
import { defaultHost, hostOf, inHost, plainName } from '@lockstep/kernel';
import type { SessionId } from '@lockstep/kernel';

export type SessionBroker = Pick<
  BrokerPort,
  | 'submit'
  | 'releaseCopies'
  | 'appliedPosition'
  | 'durableChange'
  | 'separateDurablesOf'
  | 'needsLiteralName'
  | 'isStream'
  | 'scheduleDigestOf'
  | 'findTemporary'
  | 'isAtMaster'
  | 'branches'
  | 'recordsBranchParts'
  | 'policyOf'
  | 'sendStatusOf'
>;

/**
 * The broker as a session sees it. A session knows only plain names, and every name that it passes on is put into its
 * virtual host here. No frame can therefore reach another host, whatever its headers say.
 */
export class HostBroker implements SessionBroker {
  /** Set by CONNECT. */
  host: string = defaultHost;
  readonly #broker: SessionBroker;
  /** Producers usually repeat their destination. */
  #lastPlain = '';
  #lastCanonical = '';

  constructor(broker: SessionBroker) {
    this.#broker = broker;
  }

  get appliedPosition(): number {
    return this.#broker.appliedPosition;
  }

  get isAtMaster(): boolean {
    return this.#broker.isAtMaster;
  }

  get branches(): BrokerPort['branches'] {
    return this.#broker.branches;
  }

  get recordsBranchParts(): boolean {
    return this.#broker.recordsBranchParts;
  }

  readonly toCanonical = (plain: string): string => {
    if (plain !== this.#lastPlain) this.#lastCanonical = inHost(this.host, plain);
    this.#lastPlain = plain;
    return this.#lastCanonical;
  };

  submit(request: Request): void {
    // Plain names are canonical in the default host, and `resolveDestination` refuses names that are not plain.
    // `cancelDelayed` is always translated, because its `mayWrite` is asked about the queues of all hosts.
    const isCanonical = this.host === defaultHost && request.type !== 'cancelDelayed';
    this.#broker.submit(isCanonical ? request : this.#translate(request));
  }

  releaseCopies(session: SessionId, subscription: number, tags: readonly number[]): boolean {
    return this.#broker.releaseCopies(session, subscription, tags);
  }

  durableChange(request: DurableRequest, clientId: string): DurableChange {
    return this.#broker.durableChange({ ...request, destination: this.toCanonical(request.destination) }, clientId);
  }

  separateDurablesOf(queue: string): readonly string[] {
    return this.#broker.separateDurablesOf(this.toCanonical(queue)).map((one) => plainName(one));
  }

  needsLiteralName(destination: string): boolean {
    return this.#broker.needsLiteralName(this.toCanonical(destination));
  }

  isStream(queue: string): boolean {
    return this.#broker.isStream(this.host === defaultHost ? queue : this.toCanonical(queue));
  }

  scheduleDigestOf(destination: string, name: string): string | null {
    return this.#broker.scheduleDigestOf(this.toCanonical(destination), name);
  }

  findTemporary(destination: string, login: string): ReturnType<BrokerPort['findTemporary']> {
    const found = this.#broker.findTemporary(this.toCanonical(destination), login);
    return found && { queue: plainName(found.queue), owner: found.owner };
  }

  policyOf(destination: string): DestinationPolicy {
    const policy = this.#broker.policyOf(this.toCanonical(destination));
    if (this.host === defaultHost) return policy;
    const deadLetterQueue = policy.deadLetterQueue && plainName(policy.deadLetterQueue);
    return { ...policy, deadLetterQueue, subscribedTopics: policy.subscribedTopics?.map(plainName) ?? null };
  }

  sendStatusOf(destination: string): DestinationSendStatus | null {
    return this.#broker.sendStatusOf(this.host === defaultHost ? destination : this.toCanonical(destination));
  }

  /** It has no default case, so that a new kind of request does not compile until it is listed here. */
  #translate(request: Request): Request {
    const { host } = this;
    switch (request.type) {
      case 'send':
      case 'subscribe':
      case 'declareStream':
      case 'askKey':
      case 'claimTemporary':
      case 'deleteTemporary':
        return { ...request, destination: this.toCanonical(request.destination) };
      case 'commit':
        return {
          ...request,
          sends: request.sends.map(({ destination, message }) => ({
            destination: this.toCanonical(destination),
            message,
          })),
        };
      case 'expireQueue':
        return { ...request, queue: this.toCanonical(request.queue) };
      case 'cancelDelayed': {
        const message = request.only?.message;
        return {
          ...request,
          ...(message && { only: { message: { ...message, queue: this.toCanonical(message.queue) } } }),
          mayWrite: (queue) => hostOf(queue) === host && request.mayWrite(plainName(queue)),
        };
      }
      case 'claim':
      case 'endDurable':
      case 'registerOwner':
      case 'listTemporaries':
        return { ...request, host };
      case 'unsubscribe':
      case 'drain':
      case 'pull':
      case 'keep':
      case 'settle':
      case 'expedite':
      case 'catchUp':
      case 'beginIndependent':
      case 'confirmClient':
      case 'endSession':
        return request;
    }
  }
}

/** A queue that a client has bound to topics, or that retains their last messages. */
export interface Binding {
  readonly queue: string;
  /** A topic, a pattern of topics, or a composite of both. */
  readonly topic: string;
  /** A valid selector that messages must match to enter the queue; empty: all do. */
  readonly selector: string;
  /** Client-id whose messages are excluded; empty: none. */
  readonly notFrom: string;
}

/** A queue that receives the messages of a topic because a policy says so. */
export interface Collector {
  readonly queue: string;
  /** One name or pattern. */
  readonly topic: string;
  /** A valid selector; empty: all messages. */
  readonly selector: string;
}

/** What the SUBSCRIBE frames of RabbitMQ's clients say about their queue. */
export interface QueueDeclaration {
  /** The queue belongs to the connection and is deleted with it. */
  readonly isExclusive: boolean;
  /** The queue is deleted when its last consumer is gone. */
  readonly isAutoDelete: boolean;
}

/** The limits with which a client declares a stream; 0: none. The limits of a policy take precedence. */
export interface StreamLimits {
  readonly ageMs: number;
  readonly bytesMax: number;
}

/** The queues about which a client may declare something: all, those that do not exist yet, or none. */
export type DeclaringScope = 'any' | 'new' | 'none';

/** A client's declaration of a stream. Without `scope`, it applies to any queue. */
export type StreamDeclaration = StreamLimits & { readonly scope?: DeclaringScope };

/** A user's claim to a durable subscription. The first claim is the owner's, and later ones are those of successors. */
export interface DurableClaim {
  /** Empty for clients without a login. */
  readonly login: string;
  /** The user's groups at its last SUBSCRIBE, sorted. Absent: the claim is from before feature level 11. */
  readonly groups?: readonly string[];
}

/** The fields of each kind of declaration, besides its queue. */
interface FieldsByKind {
  readonly binding: Binding;
  /** `owner` identifies the connection, as in the names of its temporary queues. */
  readonly exclusive: { readonly owner: string; readonly isAutoDelete: boolean };
  readonly 'auto-delete': unknown;
  /** `timeToLiveMs`: that of the queue's policy, which the log must hold for replicas to agree; absent: none. */
  readonly collector: Collector & { readonly timeToLiveMs?: number };
  /** `x-expires`: the queue is deleted after this time without consumers. */
  readonly expiry: { readonly unusedMs: number };
  /**
   * `isByPolicy`: no client has declared it, so it becomes an ordinary queue when its policy says so. `topic`: the
   * topics to which the master binds it; empty: none. `hasTopicLimits`: the policies of its topics limit it. Streams of
   * version 0.4.0 lack this flag, so that an upgrade removes none of their messages.
   */
  readonly stream: StreamLimits & {
    readonly isByPolicy: boolean;
    readonly topic: string;
    readonly hasTopicLimits?: true;
  };
  /** If several users claim a subscription, the first in the log owns it. */
  readonly 'durable-owner': DurableClaim;
  /**
   * A named temporary destination (ADR 0067). `queue` is its full name, also for a topic. `owner` identifies the
   * connection that has claimed it last, which may have ended. `login` is empty for clients without one.
   */
  readonly temporary: { readonly login: string; readonly owner: string };
}

export type DeclarationKind = keyof FieldsByKind;

/** A lasting statement about a queue, which all nodes know. */
export type Declaration<Kind extends DeclarationKind = DeclarationKind> = {
  [K in Kind]: { readonly kind: K; readonly queue: string } & FieldsByKind[K];
}[Kind];

/** An expiry or a stream as a client asks for it. The master stores it only if its queue is in the scope. */
export type ScopedDeclaration = Declaration<'expiry' | 'stream'> & { readonly scope: DeclaringScope };

/** A declaration that a node asks the master to store. */
export type RequestedDeclaration = ScopedDeclaration | Declaration<Exclude<DeclarationKind, ScopedDeclaration['kind']>>;

/**
 * True if the declaration says what kind of queue it is. A queue has at most one such declaration, and is deleted with
 * it. Removing another declaration deletes no message.
 */
export function definesQueue({ kind }: Declaration): boolean {
  return kind === 'binding' || kind === 'exclusive' || kind === 'auto-delete';
}

/** True if the declaration puts the messages of topics into its queue. */
export function isTopicSource<T extends Declaration>(one: T): one is T & Declaration<'binding' | 'collector'> {
  return one.kind === 'binding' || one.kind === 'collector';
}

/** True for an exclusive or auto-delete queue. */
export function isDeclaredByConsumer(declaration: Declaration | null | undefined): boolean {
  return declaration?.kind === 'exclusive' || declaration?.kind === 'auto-delete';
}

/** `owner`: the connection that declares the queue. */
export function consumerDeclaration(
  queue: string,
  { isExclusive, isAutoDelete }: QueueDeclaration,
  owner: string,
): Declaration<'exclusive' | 'auto-delete'> {
  return isExclusive ? { kind: 'exclusive', queue, owner, isAutoDelete } : { kind: 'auto-delete', queue };
}

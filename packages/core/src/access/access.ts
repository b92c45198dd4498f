import { quoteForError, describeUser } from '@lockstep/kernel';
import type { Address } from '@lockstep/kernel';

/** `create` is required in addition to the other permission if the queue does not exist yet. */
export type Permission = 'read' | 'write' | 'create' | 'watch' | 'admin';

/** What a request does to a destination. */
export type Action =
  | 'read'
  | 'write'
  /** Learn that the destination exists, and its size. */
  | 'see'
  /** Learn the names and addresses of the clients that use the destination. */
  | 'watch'
  /** Consume a durable subscription that exists. */
  | 'share'
  /** Go on consuming a durable subscription. It is the part of `share` that a private subscription adds to `read`. */
  | 'keepSharing'
  /** Go on with a private durable subscription in the place of its owner, and keep that right when groups change. */
  | 'succeed'
  /** Use the name of this queue as `x-queue-name`. */
  | 'borrowName'
  /**
   * Get, through this pattern, all of the user's own topics that it matches, such as those of `{user}`. The action
   * `read` checks only the pattern itself.
   */
  | 'readOwn'
  /** Get what this queue collects from its virtual topic. */
  | 'readSource'
  /** Delete a queue, or delete or replace a durable subscription. */
  | 'end'
  /** Purge or pause a queue, or move messages out of it. */
  | 'manage'
  /** Move messages into a queue. */
  | 'moveTo'
  /** Create a stream: this queue, or a named subscription to this topic. */
  | 'declare'
  /** Choose the kind, limits or lifetime of a queue that does not exist yet. */
  | 'define'
  /** Choose the kind, limits or lifetime of a queue that exists. */
  | 'redefine'
  /** Get, as a subscriber of `Q`, the messages that the queue `A::Q` has collected from a topic. */
  | 'inherit';

/** Why an action is refused. */
export interface Denial {
  readonly permission: Permission;
  /**
   * The destination without the permission: the requested one, or one whose data it gives access to. Null: the whole
   * broker.
   */
  readonly destination: string | null;
  /** The destination belongs to another user. Its owner needs no permission. */
  readonly isOwned?: true;
  /** It is a private durable subscription, which an entry that names it would open to the user. */
  readonly isPrivate?: true;
  /**
   * How `{user}` is spelled for this user in a destination, if that differs from the user's name: see `levelOfUser`.
   */
  readonly userLevel?: string;
  /** No permission would help, because this is closed to restricted users. */
  readonly isRestricted?: true;
}

/** What one restricted user may take of a node, with all its connections together. */
export interface RestrictedLimits {
  readonly maxConnections: number;
  readonly maxSubscriptions: number;
  /** Temporary queues and topics. */
  readonly maxTemporaryQueues: number;
  readonly maxFramesPerSecond: number;
  readonly maxBytesPerSecond: number;
}

/** The credentials in a CONNECT frame. Undefined: the header is absent. */
export interface ConnectCredentials {
  readonly login: string | undefined;
  readonly passcode: string | undefined;
  readonly host: string | undefined;
  /** The name of the link; absent: it is a client. */
  readonly link?: string;
  /** `host` must be a virtual host or an alias, even if the broker has none. */
  readonly isHostExact?: boolean;
}

/** The client's side of the connection on which the credentials arrived. */
export interface ConnectionOrigin {
  readonly remote: Address;
  /** See `Connection.certifiedNames`; undefined without TLS. */
  readonly certifiedNames: readonly string[] | undefined;
  /** Whether the client has closed its side of the connection, and may not wait for an answer. Absent: unknown. */
  readonly isLeaving?: () => boolean;
}

/** The permissions of an accepted client. They can change during the connection (`generation`). */
export interface Access {
  /** Name of the user; null: a client without a login. */
  readonly user: string | null;
  /** The virtual host to which a STOMP client is admitted. Absent: the default one. */
  readonly host?: string;
  /** The groups of the client, for display. Absent: none. */
  readonly groups?: readonly string[];
  /**
   * Owner of the client's durable subscriptions: its verified login, or an empty text for an anonymous client. Null:
   * the broker has no users.
   */
  readonly owner: string | null;
  /** Changes whenever one of the results below may have changed. */
  readonly generation: number;
  /** The reason why the client must be disconnected, as text for the client; null: it can stay. */
  readonly revoked: string | null;
  /** Whether the client can open a link, as another logical broker. */
  readonly mayLink: boolean;
  /** Whether the client may send messages with this name in the header `user-id`, which receivers trust. */
  maySendAs(user: string): boolean;
  /** Whether the broker writes `user` into the header `JMSXUserID` of the client's messages. Absent: it does not. */
  readonly populatesUserId?: boolean;
  /** Whether the client may list and decide the XA branches of the other users of its virtual host. Absent: it may not. */
  readonly recoversBranches?: boolean;
  /**
   * Returns the reason to refuse the action on a canonical destination, which can be composite or contain wildcards;
   * null: it is permitted. Destination null: the whole broker. `temporaryOwner`: owner of the connection's temporary
   * destinations (`temporaryName`); absent: it has none.
   */
  denies(action: Action, destination: string | null, temporaryOwner?: string): Denial | null;
  /**
   * Returns prefixes such that every queue of the host that the client may see has a plain name that starts with one of
   * them. Absent or null: they are not known.
   */
  grantedPrefixes?(host?: string): readonly string[] | null;
  /** Whether the user may use the virtual host, and administers it. Absent: both hold for all hosts. */
  roleIn?(host: string): 'none' | 'user' | 'administrator';
  /**
   * The virtual hosts that name a group of the user, if the user has no permission in the default host and must choose
   * one of them. Absent or empty: the user may enter the default host.
   */
  requiredHosts?(): readonly string[];
  /** The limits of a restricted user. Absent or null: the user is not restricted. */
  readonly restriction?: RestrictedLimits | null;
  /** Present if the client has logged in with a token. */
  readonly token?: RenewableToken;
  /**
   * Reports that a connection, a console session or an event stream keeps this access, until it calls the returned
   * function. Only for that long does the node check again whether a directory accepts the passcode of the login.
   */
  hold?(): () => void;
}

/** A SEND to this destination renews the token of its connection. The body is the new token. */
export const TOKEN_DESTINATION = '/session/token';

/** The token of a client. When it expires, `Access.revoked` says so. */
export interface RenewableToken {
  /** Sets the function to call at the expiry, or when a renewal is refused later; null removes it. */
  watch(onExpired: (() => void) | null): void;
  /**
   * Replaces the token. Resolves with the reason to refuse the new one, or with null. While the issuer is down, it
   * resolves with null, and the old token applies until the new one has been checked.
   */
  renew(token: string): Promise<string | null>;
}

/**
 * `refused`: the client gets an ERROR with this text, and is disconnected. `overloaded`: the connection is closed
 * without an ERROR, because the condition is temporary and some clients never return to a server that sent an ERROR.
 */
export type Admission =
  | { readonly outcome: 'admitted'; readonly access: Access }
  | {
      readonly outcome: 'refused';
      readonly message: string;
      readonly hint?: string;
      /** The `error-code` of the ERROR; absent: `login-refused`. */
      readonly code?: 'login-required' | 'unavailable' | 'unsupported' | 'limit-reached';
    }
  | { readonly outcome: 'overloaded'; readonly message: string };

/** Decides which clients are accepted. */
export interface AccessControl {
  /**
   * Calls `answer` once, before or after this method returns. The returned function cancels the request: `answer` is
   * then no longer called.
   */
  admit(claim: ConnectCredentials, from: ConnectionOrigin, answer: (admission: Admission) => void): () => void;
}

/** All permissions, without a user name. */
export const fullAccess: Access = {
  user: null,
  owner: null,
  generation: 0,
  revoked: null,
  mayLink: true,
  maySendAs: () => true,
  denies: () => null,
};

/** Accepts every client, with all permissions. */
export const openAccess: AccessControl = {
  admit(_claim, _from, answer) {
    answer({ outcome: 'admitted', access: fullAccess });
    return () => {};
  },
};

const privateRemedy = '; use another name, or get `read` for this one';

/** Describes the missing permission, to follow the name of the action. `asked`: the requested destination. */
export function explainDenial({ user }: Pick<Access, 'user'>, asked: string | null, denial: Denial): string {
  const who = describeUser(user);
  const { permission, destination, isOwned, userLevel } = denial;
  if (denial.isRestricted === true) return `${quoteForError(asked ?? '>')}: ${who} is restricted, and cannot use this`;
  if (destination === null) return `${who} has no ${permission} permission for the whole broker (match: '>')`;
  const lacking = `${who} has no ${permission} permission`;
  const level = userLevel === undefined ? '' : `; in the user's own destinations, the name is written ${userLevel}`;
  // For a composite destination, name the part without permission.
  const owned = isOwned === true ? 'it belongs to another user, and ' : '';
  const end = denial.isPrivate === true ? privateRemedy : level;
  if (asked === null || asked.split(',').includes(destination))
    return `${quoteForError(destination)}: ${owned}${lacking}${end}`;
  return `${quoteForError(asked)}: ${owned}${lacking} for ${quoteForError(destination)}${end}`;
}

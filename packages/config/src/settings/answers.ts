/** The answers of the admin API about the broker's settings. The console imports them, so this file imports nothing. */

/** One difference between two documents. It contains no password hash. */
export interface Difference {
  readonly change: 'added' | 'removed' | 'changed';
  readonly section: string;
  /** The `name` or `match` of the entry; null: the section as a whole. */
  readonly name: string | null;
  /** The keys and values concerned, as text. */
  readonly details: string;
}

/** Queues whose policy in force changes in the same way. */
export interface PolicyChange {
  /** The `match` of the entry that applies to them; null: none does. */
  readonly oldEntry: string | null;
  readonly newEntry: string | null;
  readonly count: number;
  /** The first few of them. */
  readonly queues: readonly string[];
  readonly keys: readonly {
    readonly key: string;
    /** Values with their units. */
    readonly old: string;
    readonly new: string;
    /** The old entry sets the key, and the new one has the default. */
    readonly isNotInherited: boolean;
    readonly text: string;
  }[];
  readonly text: string;
}

/** See `QueueLoss`. */
export interface MessageLoss {
  readonly queue: string;
  readonly key: string;
  readonly present: number;
  readonly destroyed: number;
  readonly deadLettered: number;
  readonly isConditional: boolean;
  readonly text: string;
}

/** See `AccessEffect`. */
export interface AccessChange {
  readonly kind: 'disconnected' | 'link' | 'filter' | 'refused' | 'redirected' | 'monitor' | 'full';
  readonly user: string | null;
  readonly sentHost: string | null;
  readonly link: string | null;
  readonly count: number;
  readonly reason: string;
  readonly text: string;
}

/** Something that a change takes away, or fails to give, although the operator has not asked for that. */
export interface SideEffect {
  /**
   * `right`: groups lose rights. `key`: destinations lose keys of their policy. `unreached`: a new entry matches
   * destinations to which an earlier entry applies.
   */
  readonly kind: 'right' | 'key' | 'unreached';
  /** The first few groups; empty for a policy. `*`: all groups that the entries do not name. */
  readonly groups: readonly string[];
  /** The rights, or the keys of the policy. */
  readonly keys: readonly string[];
  /** The first few names and patterns; empty: a virtual host or the broker as a whole. */
  readonly destinations: readonly string[];
  readonly text: string;
}

/** What a change of the settings would do to the queues and clients that exist now. */
export interface SettingsEffect {
  /** Queues that get another policy or other permissions. */
  readonly queues: number;
  /** Connected clients that are disconnected, lose `read` or `write`, or cannot connect to the same host again. */
  readonly clients: number;
  readonly disconnected: number;
  /**
   * Values of `host` that clients have sent for the default host, and that the broker refuses after the change unless
   * they become aliases.
   */
  readonly aliases: readonly string[];
  readonly access: { readonly items: readonly AccessChange[]; readonly count: number };
  /**
   * `destroyed` and `deadLettered` count the stored messages that the change removes, without the losses that have
   * `isConditional`.
   */
  readonly destroyed: number;
  readonly deadLettered: number;
  readonly isEstimate: boolean;
  /** The largest changes of policies, and the number of all changes. */
  readonly policies: { readonly items: readonly PolicyChange[]; readonly count: number };
  readonly losses: { readonly items: readonly MessageLoss[]; readonly count: number };
  readonly sideEffects: { readonly items: readonly SideEffect[]; readonly count: number };
  /** Whether the change has side effects or losses of messages, so that a person should confirm it. */
  readonly takesAway: boolean;
  /** Example: `12 queues change, 3 connected clients lose access`. */
  readonly text: string;
  /** What `clients` is based on; absent: users, permissions and hosts stay as they are. */
  readonly examined?: string;
}

/** Entries of a node's own configuration. */
export interface FileEntries {
  readonly users: readonly string[];
  /** Keys other than `users`. */
  readonly keys: readonly string[];
}

/** The entries with which a node overrides a change. */
export interface FileOverride extends FileEntries {
  readonly node: string;
}

/** See `SettingsLoss`. */
export interface ChangeLoss {
  readonly destroyed: number;
  readonly deadLettered: number;
  readonly queues?: readonly string[] | undefined;
}

export interface ChangeResult {
  readonly done: true;
  /** The latest revision: the new one, or the basis of a dry run and of a request that changes nothing. */
  readonly revision: number;
  /** Whether the request has made a revision. */
  readonly changed: boolean;
  readonly differences: readonly Difference[];
  readonly effect: SettingsEffect;
  /** The value for `acceptedLoss` that limits the change to this effect. */
  readonly loss: ChangeLoss;
  readonly warnings: readonly string[];
  /** Whether the change needs `allowOpen`. The first warnings say why. */
  readonly needsAllowOpen: boolean;
  readonly overrides: readonly FileOverride[];
  /** Members that have not confirmed the new revision. */
  readonly pending: readonly string[];
}

export interface AdoptionResult extends ChangeResult {
  readonly keys: readonly string[];
  readonly secrets: readonly { readonly name: string; readonly key: string; readonly variable: string }[];
}

/** A revision in the history of the broker's settings. */
export interface SettingsHistoryItem {
  readonly revision: number;
  readonly atMs: number;
  readonly author: string | null;
  readonly changes: readonly string[];
}

/** The answer of `GET /api/v1/settings`. */
export interface SettingsView extends SettingsHistoryItem {
  readonly document: Readonly<Record<string, unknown>>;
  readonly confirmed: boolean;
  readonly localUsers: readonly string[];
  readonly localKeys: readonly string[];
}

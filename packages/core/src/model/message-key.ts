// Keys of messages (ADR 0057).

/**
 * The log stores an action by its index. `remove` stores no message. `outdated` is only for imports: the message was
 * superseded when it was exported.
 */
export const keyActions = ['keep', 'replace', 'remove', 'outdated'] as const;

/** The names of a key. A queue finds the message by either of them. */
export interface KeyNames {
  readonly name: string;
  /** A second key, different from the first; empty: there is none. */
  readonly alias: string;
}

/** What a SEND says about its key. */
export interface MessageKey extends KeyNames {
  readonly action: (typeof keyActions)[number];
  /**
   * Only with `remove`, in the log from feature level 9 on: the SEND's duplicate id is remembered even if no message
   * has the key.
   */
  readonly alwaysLeavesId?: true;
}

/** The key of a message in a queue. */
export interface StoredKey extends KeyNames {
  /** The message was replaced or removed, and stays only until nobody holds it. */
  readonly isSuperseded: boolean;
}

/** The answer to a request with a key. */
export interface KeyResult {
  readonly outcome: 'stored' | 'kept' | 'removed' | 'present' | 'outdated' | 'absent';
  /** With `kept`: the alias of the message that has the key. */
  readonly alias?: string;
}

/** The steps of a run for the law of gaps, as plain data. */

export const queues: readonly string[] = ['/queue/a', '/queue/Consumer.b.VirtualTopic.b'];
/**
 * For each queue, the topic whose messages it collects from its first SUBSCRIBE on. The first queue needs `topics` in
 * its policy.
 */
export const sourceTopics: Readonly<Record<string, string>> = {
  [queues[0]!]: '/topic/source.a',
  [queues[1]!]: '/topic/VirtualTopic.b',
};
export const topics: readonly string[] = ['/topic/r.a', '/topic/r.b'];
export const colours: readonly string[] = ['red', 'blue'];

export interface ReaderPlan {
  readonly name: string;
  /** A name, or a pattern of topics. */
  readonly destination: string;
  /** Its first `x-stream-offset`; `recent` is a time. */
  readonly start: 'first' | 'last' | 'next' | 'offset=0' | 'recent';
  /** It selects only messages of this colour. */
  readonly colour: string | null;
  /** It has room for two messages, and acknowledges only in the step `acknowledge`. */
  readonly isSlow: boolean;
  /** It sends `x-stream-origin` back, as Lockstep's client does. */
  readonly knowsOrigin: boolean;
}

export type SendStyle = 'plain' | 'transaction' | 'declaring' | 'expiring' | 'delayed' | 'moved';

export type GapAction =
  /** Sends `count` messages at once, to the destinations in turn. `isIndirect`: to their `sourceTopics`, if any. */
  | {
      readonly act: 'send';
      readonly to: readonly string[];
      readonly count: number;
      readonly style: SendStyle;
      readonly isIndirect?: boolean;
    }
  /** The reader connects again, and resumes. */
  | { readonly act: 'read'; readonly reader: ReaderPlan }
  | { readonly act: 'leave' | 'acknowledge'; readonly name: string }
  /** A consumer takes two messages. The operator removes all, the newest or the oldest one, or the whole stream. */
  | { readonly act: 'consume' | 'purge' | 'delete-message' | 'move-out' | 'delete'; readonly name: string }
  | {
      readonly act: 'policies';
      readonly body: { readonly destinations?: readonly Readonly<Record<string, unknown>>[] };
    }
  /** `renew-host` removes the virtual host and adds it again. `replace` sets the broker up anew. */
  | { readonly act: 'renew-host' | 'backup' | 'import' | 'replace' }
  /** For a single node: copies its directory, runs `recover` on that copy, or damages a record and runs `repair`. */
  | { readonly act: 'copy' | 'recover' }
  | { readonly act: 'repair'; readonly place: number }
  /** Everything becomes a stream and gets a last message, and all readers must read up to it. */
  | { readonly act: 'finish' };

export type GapStep = GapAction & { readonly kind: 'streams'; readonly node: number };

/** For names and the patterns that these runs use. */
export function matches(pattern: string, name: string): boolean {
  return /[*>]$/.test(pattern) ? name.startsWith(pattern.slice(0, -1)) : pattern === name;
}

/** A MESSAGE that a reader of a stream has got. */
export interface StreamDelivery {
  readonly offset: number;
  /** Identifies the message for its sender. */
  readonly id: string;
  readonly isGap: boolean;
}

/** What one reader has got over all its connections. The reader resumes at `next`. */
export class ReaderHistory {
  readonly name: string;
  /** Whether the reader wants the message with that id. */
  readonly wants: (id: string) => boolean;
  readonly deliveries: StreamDelivery[] = [];
  /** The offset in the RECEIPT of its first SUBSCRIBE; null: it has none yet. */
  start: number | null = null;
  /**
   * For a reader of a pattern: the messages that were sent before it started. Their topics may have removed them
   * without a gap for this reader.
   */
  earlier: ReadonlySet<string> = new Set();

  constructor(name: string, wants: (id: string) => boolean = () => true) {
    this.name = name;
    this.wants = wants;
  }

  /** The offset at which it resumes; null: it has not started. */
  get next(): number | null {
    const last = this.deliveries.at(-1);
    return last === undefined ? this.start : last.offset + 1;
  }
}

/**
 * Checks that each reader has got every message once and in order, or `gap:true`. The messages of a stream are those that
 * any of the readers has got. `mayRemove`: the stream may have removed the message with that id.
 */
export function checkReaders(readers: readonly ReaderHistory[], mayRemove: (id: string) => boolean): string[] {
  const errors: string[] = [];
  const stored = new Map<number, string>();
  for (const { name, deliveries } of readers) {
    for (const { offset, id } of deliveries) {
      if ((stored.get(offset) ?? id) !== id)
        errors.push(`${name} has ${id} at ${offset}, and another ${stored.get(offset)}`);
      stored.set(offset, id);
    }
  }
  const all = [...stored].sort(([one], [other]) => one - other);
  return [...errors, ...readers.flatMap((reader) => checkReader(reader, all, mayRemove))];
}

function checkReader(
  { name, wants, deliveries, start, earlier }: ReaderHistory,
  all: readonly (readonly [offset: number, id: string])[],
  mayRemove: (id: string) => boolean,
): string[] {
  const errors: string[] = [];
  const wanted = all.filter(([offset, id]) => offset >= (start ?? Infinity) && wants(id));
  const mayHaveGaps = all.some(([, id]) => wants(id) && mayRemove(id));
  const isOneStream = all.every(([, id]) => !wants(id) || mayRemove(id));
  let [at, last, wasTold] = [0, (start ?? 0) - 1, false];
  for (const { offset, id, isGap } of deliveries) {
    if (offset <= last) errors.push(`${name} got ${id} at ${offset} after ${last}`);
    if (isGap && !mayHaveGaps) errors.push(`${name} got ${id} with gap:true, although nothing is removed`);
    // With several topics, the gap is reported when a message is removed, which may be before the reader reaches that
    // message. So any earlier gap counts.
    wasTold ||= isGap;
    for (; at < wanted.length && wanted[at]![0] <= offset; at++) {
      const [skipped, skippedId] = wanted[at]!;
      if (skipped < offset && !((wasTold || earlier.has(skippedId)) && mayRemove(skippedId)))
        errors.push(`${name} missed ${skippedId} at ${skipped}`);
    }
    if (isOneStream) wasTold = false;
    last = Math.max(last, offset);
  }
  return errors.slice(0, 10);
}

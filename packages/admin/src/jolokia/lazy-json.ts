// An answer can have 100,000 beans, so it is written while they are read, a slice in each turn of the event loop.

/** Short answers leave in one piece. */
const pieceLengthMin = 16 * 1024;

/** An array or object whose content is read when it is written. Its items and values can be lazy themselves. */
export class LazyJson {
  readonly isArray: boolean;
  /** An array ignores the keys. */
  readonly entries: AsyncIterable<JsonEntry> | Iterable<JsonEntry>;

  constructor(kind: 'array' | 'object', entries: LazyJson['entries']) {
    this.isArray = kind === 'array';
    this.entries = entries;
  }
}

export type JsonEntry = readonly [key: string, value: unknown];

export function lazyArray<Item>(
  items: AsyncIterable<Item> | Iterable<Item>,
  toJson: (item: Item) => unknown,
): LazyJson {
  async function* entries(): AsyncGenerator<JsonEntry, void> {
    for await (const item of items) yield ['', await toJson(item)];
  }
  return new LazyJson('array', entries());
}

/** Returns a plain object if no value is lazy, which is much faster to write. */
export function objectOf(entries: readonly JsonEntry[]): unknown {
  const isLazy = entries.some(([, value]) => value instanceof LazyJson);
  return isLazy ? new LazyJson('object', entries) : Object.fromEntries(entries);
}

/** A piece of the stream never ends within a string. */
export function streamJson(root: unknown): ReadableStream<string> {
  let piece = '';
  async function* write({ isArray, entries }: LazyJson): AsyncGenerator<string, void> {
    let separator = '';
    piece += isArray ? '[' : '{';
    for await (const [key, value] of entries) {
      piece += isArray ? separator : `${separator}${JSON.stringify(key)}:`;
      separator = ',';
      if (value instanceof LazyJson) yield* write(value);
      else piece += JSON.stringify(value);
      if (piece.length < pieceLengthMin) continue;
      yield piece;
      piece = '';
    }
    piece += isArray ? ']' : '}';
  }
  async function* writeAll(): AsyncGenerator<string, void> {
    if (root instanceof LazyJson) yield* write(root);
    else piece = JSON.stringify(root);
    yield piece;
  }
  return ReadableStream.from(writeAll());
}

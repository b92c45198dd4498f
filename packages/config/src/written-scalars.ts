import { isMap, isScalar, isSeq } from 'yaml';
import type { Document, Scalar } from 'yaml';

import type { ConfigPath } from './config-error.ts';

/** A key or value of the file, with its original text. */
export interface WrittenScalar {
  /** Path of the value, or of the value that belongs to the key. */
  readonly path: ConfigPath;
  readonly isKey: boolean;
  readonly value: unknown;
  /** The original text, without quotes. */
  readonly text: string;

  /** Offset in the file. */
  readonly offset: number;
}

export function writtenScalars({ contents }: Document): readonly WrittenScalar[] {
  return [...scalarsIn(contents, [])];
}

function* scalarsIn(node: unknown, path: ConfigPath): Generator<WrittenScalar> {
  if (isScalar(node)) yield written(node, path, false);
  else if (isSeq(node)) for (const [i, item] of node.items.entries()) yield* scalarsIn(item, [...path, i]);
  else if (isMap(node)) {
    for (const { key, value } of node.items) {
      if (!isScalar(key)) continue;
      const below = [...path, String(key.value)];
      yield written(key, below, true);
      yield* scalarsIn(value, below);
    }
  }
}

function written(node: Scalar, path: ConfigPath, isKey: boolean): WrittenScalar {
  const { value, source, range } = node;
  return { path, isKey, value, text: source ?? String(value), offset: range?.[0] ?? 0 };
}

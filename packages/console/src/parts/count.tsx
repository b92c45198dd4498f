import type { JSX } from 'preact';

import { numberText } from '../format.ts';

interface CountProps {
  /** Null: unknown. */
  readonly value: number | null;
  readonly format?: ((value: number) => string) | undefined;
}

/** A number in a table. Zero is dimmed, so that other values stand out. */
export function Count({ value, format = numberText }: CountProps): JSX.Element {
  if (value === null) return <span class="quiet">–</span>;
  return value === 0 ? <span class="quiet">0</span> : <>{format(value)}</>;
}

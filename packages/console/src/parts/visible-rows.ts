import type { RefObject } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';

/** The same value as in `table.css`. */
export const rowPixels = 32;
/** Additional rows above and below the window, for keyboard navigation and fast scrolling. */
const spare = 12;
/** Tables up to this length are drawn completely. */
export const wholeMax = 60;

export interface Range {
  readonly from: number;
  /** Exclusive. */
  readonly to: number;
}

/**
 * Returns which of `count` rows to draw in a window of this height if the first row is `topPixels` below its upper
 * edge.
 */
export function rangeOf(count: number, topPixels: number, windowPixels: number): Range {
  if (count <= wholeMax) return { from: 0, to: count };
  // The range moves in steps of `spare` rows, so that the table is not drawn again after each scroll event.
  const first = Math.floor(-topPixels / rowPixels / spare) * spare - spare;
  const from = Math.min(Math.max(0, first), Math.max(0, count - wholeMax));
  return { from, to: Math.min(count, from + Math.ceil(windowPixels / rowPixels) + 3 * spare) };
}

/** The same condition as in `table.css`. */
const phone = '(width < 52rem)';

/**
 * Returns the rows of the table body to draw at the current scroll position. An empty gap of the same height usually
 * replaces the other rows. On a phone, names wrap, so the height of these rows is unknown. There are no gaps then, and
 * the list grows while the user scrolls.
 */
export function useVisibleRows(
  body: RefObject<HTMLElement | null>,
  count: number,
): Range & { readonly hasGaps: boolean } {
  const [hasGaps, setGaps] = useState(() => !matchMedia(phone).matches);
  const [range, setRange] = useState<Range>(() => rangeOf(count, 0, innerHeight));
  useLayoutEffect(() => {
    const look = (): void => {
      setGaps(!matchMedia(phone).matches);
      const top = body.current?.getBoundingClientRect().top ?? 0;
      const next = rangeOf(count, top, innerHeight);
      setRange((now) => (now.from === next.from && now.to === next.to ? now : next));
    };
    look();
    addEventListener('scroll', look, { passive: true });
    addEventListener('resize', look);
    return () => {
      removeEventListener('scroll', look);
      removeEventListener('resize', look);
    };
  }, [body, count]);
  return { from: hasGaps ? Math.min(range.from, count) : 0, to: Math.min(range.to, count), hasGaps };
}

import { decodeRange, unescapeText } from '@lockstep/stomp-server/codec';
import type { Frame } from '@lockstep/stomp-server/codec';

import { listProperties } from './jms-properties.ts';
import type { PropertyHeader } from './jms-properties.ts';

/** What follows from the names of a frame's headers alone. An application's messages have only a few such layouts. */
interface HeaderLayout {
  /** As they stand in the frame, with one character for each byte. */
  readonly writtenNames: readonly string[];
  /** The first of repeated headers counts (STOMP 1.1, Repeated Header Entries), and the broker's come first. */
  readonly firstLines: ReadonlyMap<string, number>;
  readonly properties: readonly PropertyHeader[];
}

const layoutsMax = 8;
/** The latest comes first. */
const recentLayouts: HeaderLayout[] = [];

/** The headers of a MESSAGE. A value is decoded when it is asked for, and may keep the text of all others alive. */
export class MessageHeaders {
  readonly #frame: Frame;
  /** The frame's head, with one character for each byte, so that the offsets of its lines are valid here too. */
  readonly #text: string;
  readonly #layout: HeaderLayout;
  #replaced: Map<string, string> | null = null;

  constructor(frame: Frame) {
    const { bytes, base, end } = frame.head;
    this.#frame = frame;
    this.#text = bytes.toString('latin1', base, base + end);
    this.#layout = recentLayouts.find((layout) => this.#hasLayout(layout)) ?? this.#addLayout();
  }

  get properties(): readonly PropertyHeader[] {
    return this.#layout.properties;
  }

  has(name: string): boolean {
    return this.#layout.firstLines.has(name);
  }

  get(name: string): string | undefined {
    const line = this.#layout.firstLines.get(name);
    return line === undefined ? undefined : (this.#replaced?.get(name) ?? this.#valueAt(3 * line));
  }

  /** Gives a header that the frame has another value. */
  replace(name: string, value: string): void {
    (this.#replaced ??= new Map()).set(name, value);
  }

  #valueAt(index: number): string {
    const { bytes, base, lines, isAscii, hasBackslash } = this.#frame.head;
    const start = lines[index + 1]! + 1;
    const end = lines[index + 2]!;
    const text = isAscii ? this.#text.slice(start, end) : decodeRange(bytes, base + start, base + end);
    return hasBackslash ? unescapeText(text, this.#frame.rule) : text;
  }

  #hasLayout({ writtenNames }: HeaderLayout): boolean {
    const { bytes, base, lines } = this.#frame.head;
    if (lines.length !== 3 * writtenNames.length) return false;
    // The sender's names come last, and differ most often.
    for (let line = writtenNames.length - 1; line >= 0; line--) {
      const name = writtenNames[line]!;
      const start = lines[3 * line]!;
      if (lines[3 * line + 1]! - start !== name.length) return false;
      for (let i = 0; i < name.length; i++) if (bytes[base + start + i] !== name.charCodeAt(i)) return false;
    }
    return true;
  }

  #addLayout(): HeaderLayout {
    const { lines } = this.#frame.head;
    const writtenNames: string[] = [];
    const firstLines = new Map<string, number>();
    for (const [line, [name]] of this.#frame.headers().entries()) {
      writtenNames.push(this.#text.slice(lines[3 * line], lines[3 * line + 1]));
      if (!firstLines.has(name)) firstLines.set(name, line);
    }
    const layout = { writtenNames, firstLines, properties: listProperties(firstLines) };
    if (recentLayouts.unshift(layout) > layoutsMax) recentLayouts.pop();
    return layout;
  }
}

// Decodes and encodes the structures of `layouts.ts`.
import { compiledLayouts, compileReader } from './compiled-layouts.ts';
import { DataReader, MalformedData } from './data-reader.ts';
import type { NestedReader, NestedWriter } from './compiled-layouts.ts';
import type { DataWriter } from './data-writer.ts';
import type { AnyDraft, AnyStructure, CommandHead, Structure, StructureKind, WireException } from './layouts.ts';

/**
 * The limit for the structures in one frame, which also limits their nesting. A message has about ten. Without it, a
 * frame of empty structures would take fifty times its size in memory.
 */
const structuresMax = 128;

const layoutsByCode = Array.from({ length: 256 }, (_, code) => compiledLayouts.find((layout) => layout.code === code));
const layoutsByName = new Map(compiledLayouts.map((layout) => [layout.variant ?? layout.kind, layout]));
const readMessageStart = compileReader('Message', undefined, 'transactionId');

class StructureReader implements NestedReader {
  readonly #data: DataReader;
  #count = 0;

  constructor(data: DataReader) {
    this.#data = data;
  }

  structure(expected: StructureKind | 'any'): AnyStructure {
    const code = this.#data.byte() & 0xff;
    const layout = layoutsByCode[code];
    if (layout === undefined) throw new MalformedData(`the type ${code} is unknown`);
    if (expected !== 'any' && expected !== layout.kind)
      throw new MalformedData(`a ${layout.kind} stands in the place of a ${expected}`);
    this.#countStructures(1);
    return layout.read(this.#data, this);
  }

  /** A Java receiver would create an object of the named class (CVE-2023-46604), so the name ends here. */
  exception(): WireException {
    this.#readText();
    return { message: this.#readText() };
  }

  list(): readonly (AnyStructure | null)[] {
    const length = this.#data.unsignedShort();
    this.#countStructures(length);
    return Array.from({ length }, () => (this.#data.boolean() ? this.structure('any') : null));
  }

  #readText(): string | null {
    return this.#data.boolean() ? this.#data.shortText() : null;
  }

  #countStructures(count: number): void {
    this.#count += count;
    if (this.#count > structuresMax) throw new MalformedData(`the frame has more than ${structuresMax} structures`);
  }
}

/**
 * Decodes a frame without its length.
 * @throws MalformedData
 */
export function decodeStructure(frame: Buffer): AnyStructure {
  return new StructureReader(new DataReader(frame)).structure('any');
}

/** The fields of a message that are needed to refuse it. */
export type MessageStart = Pick<Structure<'Message'>, keyof CommandHead | 'producerId' | 'transactionId'>;

/**
 * Decodes the first bytes of a frame whose rest is not kept. Returns null if the frame is not a message.
 * @throws MalformedData
 */
export function decodeMessageStart(start: Buffer): MessageStart | null {
  const data = new DataReader(start);
  if (layoutsByCode[data.byte() & 0xff]?.kind !== 'Message') return null;
  return readMessageStart(data, new StructureReader(data)) as MessageStart;
}

/**
 * Decodes only what all commands have in all versions of OpenWire.
 * @throws MalformedData
 */
export function decodeCommandHead(frame: Buffer): CommandHead {
  const data = new DataReader(frame);
  data.byte();
  return { commandId: data.int(), responseRequired: data.boolean() };
}

/** Appends a frame with its length. */
export function encodeStructure(data: DataWriter, structure: AnyDraft): void {
  data.counted(writeStructure, structure);
}

function writeStructure(data: DataWriter, structure: AnyDraft): void {
  structureWriter.structure(data, structure);
}

const structureWriter: NestedWriter = {
  structure(data, draft) {
    const { code, write } = layoutsByName.get('variant' in draft ? draft.variant : draft.kind)!;
    data.byte(code);
    write(data, this, draft);
  },

  list(data, items) {
    data.short(items.length);
    for (const item of items) {
      data.boolean(item !== null);
      if (item !== null) this.structure(data, item);
    }
  },

  exception(data, { className = null, message }) {
    for (const text of [className, message]) {
      data.boolean(text !== null);
      if (text !== null) data.shortText(text);
    }
  },
};

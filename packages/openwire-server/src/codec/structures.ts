// Decodes and encodes the structures of `layouts.ts`.
import { DataReader, MalformedData } from './data-reader.ts';
import { layouts } from './layouts.ts';
import type { DataWriter } from './data-writer.ts';
import type {
  AnyDraft,
  AnyStructure,
  CommandHead,
  FieldType,
  Structure,
  StructureKind,
  WireException,
} from './layouts.ts';

/**
 * The limit for the structures in one frame, which also limits their nesting. A message has about ten. Without it, a
 * frame of empty structures would take fifty times its size in memory.
 */
const structuresMax = 128;
const magicBytes = 8;

type Values = Record<string, unknown>;

/** One row of the table, for one code. */
interface Layout {
  readonly code: number;
  readonly kind: StructureKind;
  readonly variant: string | undefined;
  readonly fields: readonly { readonly name: string; readonly type: FieldType }[];
}

const commandFields = { commandId: 'int', responseRequired: 'boolean' } as const;

const allLayouts: readonly Layout[] = Object.entries(layouts).flatMap(([kind, row]) => {
  const types: Record<string, FieldType> = { ...('isCommand' in row && commandFields), ...row.fields };
  const fields = Object.entries(types).map(([name, type]) => ({ name, type }));
  const codes = 'codes' in row ? Object.entries(row.codes) : [[undefined, row.code] as const];
  return codes.map(([variant, code]) => ({ code, kind: kind as StructureKind, variant, fields }));
});
const layoutsByCode = new Map(allLayouts.map((layout) => [layout.code, layout]));
const layoutsByName = new Map(allLayouts.map((layout) => [layout.variant ?? layout.kind, layout]));

class StructureReader {
  readonly #data: DataReader;
  #count = 0;

  constructor(frame: Buffer) {
    this.#data = new DataReader(frame);
  }

  /** `lastField`: the fields after it are not read. */
  read(expected: StructureKind | 'any', lastField?: string): AnyStructure {
    const code = this.#data.byte();
    const layout = layoutsByCode.get(code);
    if (layout === undefined) throw new MalformedData(`the type ${code & 0xff} is unknown`);
    if (expected !== 'any' && expected !== layout.kind)
      throw new MalformedData(`a ${layout.kind} stands in the place of a ${expected}`);
    this.#countStructures(1);
    const values: Values = { kind: layout.kind };
    if (layout.variant !== undefined) values['variant'] = layout.variant;
    for (const { name, type } of layout.fields) {
      values[name] = this.#readField(type);
      if (name === lastField) break;
    }
    return values as unknown as AnyStructure;
  }

  #readField(type: FieldType): unknown {
    const data = this.#data;
    // oxlint-disable-next-line typescript/switch-exhaustiveness-check -- each other type is a structure
    switch (type) {
      case 'boolean':
        return data.boolean();
      case 'byte':
        return data.byte();
      case 'int':
        return data.int();
      case 'long':
        return data.long();
      case 'magic':
        return data.bytes(magicBytes);
      case 'string':
        return data.boolean() ? data.shortText() : null;
      case 'bytes':
        return data.boolean() ? data.bytes(data.int()) : null;
      case 'exception':
        return data.boolean() ? this.#readException() : null;
      case 'list':
        return data.boolean() ? this.#readList() : null;
      default:
        return data.boolean() ? this.read(type) : null;
    }
  }

  /** A Java receiver would create an object of the named class (CVE-2023-46604), so the name ends here. */
  #readException(): WireException {
    this.#readField('string');
    return { message: this.#readField('string') as string | null };
  }

  #readList(): unknown[] {
    const length = this.#data.unsignedShort();
    this.#countStructures(length);
    return Array.from({ length }, () => this.#readField('any'));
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
  return new StructureReader(frame).read('any');
}

/** The fields of a message that are needed to refuse it. */
export type MessageStart = Pick<Structure<'Message'>, keyof CommandHead | 'producerId' | 'transactionId'>;

/**
 * Decodes the first bytes of a frame whose rest is not kept. Returns null if the frame is not a message.
 * @throws MalformedData
 */
export function decodeMessageStart(start: Buffer): MessageStart | null {
  if (layoutsByCode.get(start[0]!)?.kind !== 'Message') return null;
  return new StructureReader(start).read('Message', 'transactionId') as MessageStart;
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
  const start = data.length;
  data.int(0);
  writeStructure(data, structure);
  data.replaceInt(start, data.length - start - 4);
}

function writeStructure(data: DataWriter, structure: AnyDraft): void {
  const { code, fields } = layoutsByName.get('variant' in structure ? structure.variant : structure.kind)!;
  data.byte(code);
  for (const { name, type } of fields) writeField(data, type, (structure as Values)[name] ?? null);
}

function writeField(data: DataWriter, type: FieldType, value: unknown): void {
  // oxlint-disable-next-line typescript/switch-exhaustiveness-check -- each other type can be null
  switch (type) {
    case 'boolean':
      return data.boolean(value === true);
    case 'byte':
      return data.byte((value ?? 0) as number);
    case 'int':
      return data.int((value ?? 0) as number);
    case 'long':
      return data.long((value ?? 0) as number);
    case 'magic':
      return data.bytes(value as Buffer);
    default:
      data.boolean(value !== null);
      if (value !== null) writePresentField(data, type, value);
  }
}

function writePresentField(data: DataWriter, type: FieldType, value: unknown): void {
  // oxlint-disable-next-line typescript/switch-exhaustiveness-check -- each other type is a structure
  switch (type) {
    case 'string':
      return data.shortText(value as string);
    case 'bytes':
      data.int((value as Buffer).length);
      return data.bytes(value as Buffer);
    case 'exception':
      writeField(data, 'string', (value as WireException).className ?? null);
      return writeField(data, 'string', (value as WireException).message);
    case 'list':
      data.short((value as unknown[]).length);
      for (const item of value as unknown[]) writeField(data, 'any', item);
      return;
    default:
      return writeStructure(data, value as AnyDraft);
  }
}

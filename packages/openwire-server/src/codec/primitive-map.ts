// The typed map in which a message has its properties, and a handshake its options: a count in four bytes, and for each
// entry a name, the code of a type, and the value.
import { DataReader, MalformedData } from './data-reader.ts';
import { DataWriter, shortTextBytesMax } from './data-writer.ts';

const typeCodes = {
  null: 0,
  boolean: 1,
  byte: 2,
  char: 3,
  short: 4,
  int: 5,
  long: 6,
  double: 7,
  float: 8,
  string: 9,
  bytes: 10,
  map: 11,
  list: 12,
} as const;
/** A string whose length takes four bytes. */
const longStringCode = 13;

/** How deep maps and lists may be nested. */
const depthMax = 32;

/** A nested map or list stays encoded, because the broker has no use for its entries. */
export type Primitive =
  | { readonly type: 'null'; readonly value: null }
  | { readonly type: 'boolean'; readonly value: boolean }
  | { readonly type: 'byte' | 'short' | 'int' | 'float' | 'double'; readonly value: number }
  | { readonly type: 'long'; readonly value: bigint }
  | { readonly type: 'char' | 'string'; readonly value: string }
  | { readonly type: 'bytes' | 'map' | 'list'; readonly value: Buffer };

export type PrimitiveMap = Map<string, Primitive>;

/**
 * The work and the memory are proportional to the number of bytes, which the caller limits.
 * @throws MalformedData
 */
export function decodePrimitiveMap(bytes: Buffer): PrimitiveMap {
  const data = new DataReader(bytes);
  const map: PrimitiveMap = new Map();
  for (let left = data.int(); left > 0; left--) map.set(data.name(), readPrimitive(data, 1));
  return map;
}

/** Whether the bytes are exactly one nested map or list, which a Java client can read. */
export function isNestedValue(type: 'map' | 'list', bytes: Buffer): boolean {
  const data = new DataReader(bytes);
  try {
    readNested(data, type, 1);
  } catch (error) {
    if (error instanceof MalformedData) return false;
    throw error;
  }
  return data.remaining === 0;
}

function readPrimitive(data: DataReader, depth: number): Primitive {
  const code = data.byte();
  switch (code) {
    case typeCodes.null:
      return { type: 'null', value: null };
    case typeCodes.boolean:
      return { type: 'boolean', value: data.boolean() };
    case typeCodes.byte:
      return { type: 'byte', value: data.byte() };
    case typeCodes.char:
      return { type: 'char', value: String.fromCharCode(data.unsignedShort()) };
    case typeCodes.short:
      return { type: 'short', value: data.short() };
    case typeCodes.int:
      return { type: 'int', value: data.int() };
    case typeCodes.long:
      return { type: 'long', value: data.exactLong() };
    case typeCodes.double:
      return { type: 'double', value: data.double() };
    case typeCodes.float:
      return { type: 'float', value: data.float() };
    case typeCodes.string:
      return { type: 'string', value: data.shortText() };
    case longStringCode:
      return { type: 'string', value: data.text(data.int()) };
    case typeCodes.bytes:
      return { type: 'bytes', value: data.bytes(data.int()) };
    case typeCodes.map:
      return { type: 'map', value: readNested(data, 'map', depth) };
    case typeCodes.list:
      return { type: 'list', value: readNested(data, 'list', depth) };
    default:
      throw new MalformedData(`the type ${code & 0xff} of a value is unknown`);
  }
}

/** Checks a nested map or list, and returns its bytes. */
function readNested(data: DataReader, type: 'map' | 'list', depth: number): Buffer {
  if (depth > depthMax) throw new MalformedData(`maps and lists are nested more than ${depthMax} deep`);
  const start = data.offset;
  const count = data.int();
  if (count < 0) throw new MalformedData(`a ${type} has ${count} entries`);
  for (let i = 0; i < count; i++) {
    if (type === 'map') data.bytes(data.unsignedShort());
    readPrimitive(data, depth + 1);
  }
  return data.bytesSince(start);
}

export function encodePrimitiveMap(map: ReadonlyMap<string, Primitive>): Buffer {
  const data = new DataWriter();
  writePrimitiveMap(data, map);
  return data.take();
}

export function writePrimitiveMap(data: DataWriter, map: ReadonlyMap<string, Primitive>): void {
  data.int(map.size);
  for (const [name, primitive] of map) {
    data.shortText(name);
    writePrimitive(data, primitive);
  }
}

/** The client writes these strings in Java's variant of UTF-8, but reads them as standard UTF-8. */
function writeString(data: DataWriter, text: string): void {
  // A UTF-16 unit takes at most three bytes.
  const isShort = 3 * text.length <= shortTextBytesMax || Buffer.byteLength(text) <= shortTextBytesMax;
  data.byte(isShort ? typeCodes.string : longStringCode);
  if (data.shortAscii(text)) return;
  const bytes = Buffer.from(text);
  if (isShort) data.short(bytes.length);
  else data.int(bytes.length);
  data.bytes(bytes);
}

function writePrimitive(data: DataWriter, { type, value }: Primitive): void {
  if (type === 'string') return writeString(data, value);
  data.byte(typeCodes[type]);
  switch (type) {
    case 'boolean':
      return data.boolean(value);
    case 'byte':
    case 'short':
    case 'int':
    case 'float':
    case 'double':
      return data[type](value);
    case 'long':
      return data.exactLong(value);
    case 'char':
      return data.short(value.charCodeAt(0));
    case 'bytes':
      data.int(value.length);
      return data.bytes(value);
    case 'map':
    case 'list':
      return data.bytes(value);
    case 'null':
      return;
  }
}

/*
 * Compiles a reader and a writer for each row of `layouts.ts`, when the module is loaded. Their source comes from that
 * table alone. For a ProducerAck, it is:
 *
 *   read    return { kind: "ProducerAck", commandId: data.int(), responseRequired: data.boolean(),
 *             producerId: data.boolean() ? nested.structure("ProducerId") : null, size: data.int() }
 *   write   value = draft.commandId; data.int(value ?? 0); ...
 *
 * One loop over the table reads half as fast, because V8 then looks up each field by its name.
 */
import { compileFunction } from 'node:vm';

import { layouts } from './layouts.ts';
import type { DataReader } from './data-reader.ts';
import type { DataWriter } from './data-writer.ts';
import type { AnyDraft, AnyStructure, FieldType, StructureKind, WireException } from './layouts.ts';

/** Reads the values that have fields of their own, and are not null. */
export interface NestedReader {
  structure(expected: StructureKind | 'any'): AnyStructure;
  list(): readonly (AnyStructure | null)[];
  exception(): WireException;
}

export interface NestedWriter {
  structure(data: DataWriter, draft: AnyDraft): void;
  list(data: DataWriter, items: readonly (AnyDraft | null)[]): void;
  exception(data: DataWriter, exception: WireException): void;
}

/** One row of the table, for one code. The functions begin behind the code. */
export interface CompiledLayout {
  readonly code: number;
  readonly kind: StructureKind;
  readonly variant: string | undefined;
  readonly read: (data: DataReader, nested: NestedReader) => AnyStructure;
  readonly write: (data: DataWriter, nested: NestedWriter, draft: AnyDraft) => void;
}

type Field = readonly [name: string, type: FieldType];

/** An expression that reads a field, and a statement that writes `value`. */
interface FieldSource {
  readonly read: string;
  readonly write: string;
}

function nullable(read: string, write: string): FieldSource {
  return {
    read: `data.boolean() ? ${read} : null`,
    write: `data.boolean(value != null); if (value != null) { ${write} }`,
  };
}

const plainFields: Readonly<Partial<Record<FieldType, FieldSource>>> = {
  boolean: { read: 'data.boolean()', write: 'data.boolean(value === true);' },
  byte: { read: 'data.byte()', write: 'data.byte(value ?? 0);' },
  int: { read: 'data.int()', write: 'data.int(value ?? 0);' },
  long: { read: 'data.long()', write: 'data.long(value ?? 0);' },
  magic: { read: 'data.bytes(8)', write: 'data.bytes(value);' },
  string: nullable('data.shortText()', 'data.shortText(value);'),
  name: nullable('data.name()', 'data.shortText(value);'),
  bytes: nullable(
    'data.bytes(data.int())',
    'if (typeof value === "function") data.counted(value); else { data.int(value.length); data.bytes(value); }',
  ),
  exception: nullable('nested.exception()', 'nested.exception(data, value);'),
  list: nullable('nested.list()', 'nested.list(data, value);'),
};

function sourceOf(type: FieldType): FieldSource {
  return plainFields[type] ?? nullable(`nested.structure("${type}")`, 'nested.structure(data, value);');
}

function fieldsOf(kind: StructureKind): readonly Field[] {
  const row = layouts[kind];
  const head = 'isCommand' in row && ({ commandId: 'int', responseRequired: 'boolean' } as const);
  return Object.entries<FieldType>({ ...head, ...row.fields });
}

/** `lastField`: the fields after it are not read. */
export function compileReader(kind: StructureKind, variant?: string, lastField?: string): CompiledLayout['read'] {
  const all = fieldsOf(kind);
  const fields = lastField === undefined ? all : all.slice(0, all.findIndex(([name]) => name === lastField) + 1);
  const entries = [
    `kind: "${kind}"`,
    ...(variant === undefined ? [] : [`variant: "${variant}"`]),
    ...fields.map(([name, type]) => `${name}: ${sourceOf(type).read}`),
  ];
  return compileFunction(`return { ${entries.join(', ')} };`, ['data', 'nested']) as CompiledLayout['read'];
}

function compileWriter(kind: StructureKind): CompiledLayout['write'] {
  const statements = fieldsOf(kind).map(([name, type]) => `value = draft.${name}; ${sourceOf(type).write}`);
  return compileFunction(`let value; ${statements.join(' ')}`, ['data', 'nested', 'draft']) as CompiledLayout['write'];
}

export const compiledLayouts: readonly CompiledLayout[] = (Object.keys(layouts) as StructureKind[]).flatMap((kind) => {
  const row = layouts[kind];
  const codes = 'codes' in row ? Object.entries(row.codes) : [[undefined, row.code] as const];
  const write = compileWriter(kind);
  return codes.map(([variant, code]) => ({ code, kind, variant, read: compileReader(kind, variant), write }));
});

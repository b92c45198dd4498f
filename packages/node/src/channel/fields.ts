import type { NetworkReader } from '@lockstep/kernel';
import type { ChannelFrameWriter } from './channel-frame-writer.ts';

/** The encoding of one value in a frame. */
export interface FrameField<Value> {
  readonly write: (out: ChannelFrameWriter, value: Value) => void;
  readonly read: (frame: NetworkReader) => Value;
}

/** An encoding for each property, in the order of the bytes. */
export type Fields<Struct> = { readonly [Key in keyof Required<Struct>]: FrameField<Struct[Key]> };

export const byte: FrameField<number> = { write: (out, value) => out.byte(value), read: (frame) => frame.byte() };
/** An integer from 0 to 2^53 − 1. */
export const number: FrameField<number> = { write: (out, value) => out.number(value), read: (frame) => frame.number() };
export const float: FrameField<number> = { write: (out, value) => out.float(value), read: (frame) => frame.float() };
export const text: FrameField<string> = { write: (out, value) => out.text(value), read: (frame) => frame.text() };
/** Read as a view of the frame. */
export const bytes: FrameField<Uint8Array> = {
  write: (out, value) => out.prefixed(value),
  read: (frame) => frame.prefixed(),
};
export const flag: FrameField<boolean> = oneOf([false, true]);

/** One byte: the index of the value. */
export function oneOf<Value>(values: readonly Value[]): FrameField<Value> {
  return {
    write: (out, value) => out.byte(values.indexOf(value)),
    read: (frame) => values[frame.byte()] ?? frame.invalidate(values[0]!),
  };
}

/** The number of items, and the items. */
export function list<Item>(item: FrameField<Item>): FrameField<readonly Item[]> {
  return {
    write(out, items) {
      out.number(items.length);
      for (const value of items) item.write(out, value);
    },
    read: (frame) => frame.list(() => item.read(frame)),
  };
}

/** A flag, and the value unless it is null. */
export function nullable<Value>(field: FrameField<Value>): FrameField<Value | null> {
  return {
    write(out, value) {
      flag.write(out, value !== null);
      if (value !== null) field.write(out, value);
    },
    read: (frame) => (flag.read(frame) ? field.read(frame) : null),
  };
}

/** A number that is not negative, or -1 for `absent`. */
export function floatOr<Absent extends null | undefined>(absent: Absent): FrameField<number | Absent> {
  return {
    write: (out, value) => out.float(value ?? -1),
    read(frame) {
      const value = frame.float();
      return value === -1 ? absent : value;
    },
  };
}

/** Bytes in another format. If `decode` returns undefined, the frame is invalid and the result is `fallback`. */
export function encoded<Value>(
  encode: (value: Value) => Uint8Array,
  decode: (bytes: Uint8Array) => Value | undefined,
  fallback: Value,
): FrameField<Value> {
  return {
    write: (out, value) => out.prefixed(encode(value)),
    read(frame) {
      const value = decode(frame.prefixed());
      return value === undefined ? frame.invalidate(fallback) : value;
    },
  };
}

/** The properties one after the other. One that is read as undefined is left out. */
export function struct<Struct>(fields: Fields<Struct>): FrameField<Struct> {
  const entries = Object.entries(fields as Readonly<Record<string, FrameField<unknown>>>).map(([key, field]) => ({
    key,
    field,
  }));
  return {
    write(out, value) {
      for (const { key, field } of entries) field.write(out, (value as Record<string, unknown>)[key]);
    },
    read(frame) {
      const result: Record<string, unknown> = {};
      for (const { key, field } of entries) {
        const value = field.read(frame);
        if (value !== undefined) result[key] = value;
      }
      return result as Struct;
    },
  };
}

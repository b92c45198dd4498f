import { z } from 'zod';

import type { NodeId } from '@lockstep/kernel';

/** The value that a schema describes, read-only at every depth. */
export type Answer<Schema extends z.ZodType> = DeepReadonly<z.output<Schema>>;

// An id is a string with a brand, and would count as an object.
type DeepReadonly<Value> = Value extends string
  ? Value
  : Value extends object
    ? { readonly [Key in keyof Value]: DeepReadonly<Value[Key]> }
    : Value;

/** Schema of a number of items or bytes. */
export function countSchema(description: string): z.ZodType<number> {
  return z.int().min(0).describe(description);
}

export function timestampSchema(description: string): z.ZodType<number> {
  return z.number().describe(`${description}; milliseconds since the epoch`);
}

/** Schema of a text with a narrower type than is validated: an id, or a code of a set that can grow. */
export function textSchema<Text extends string>(description: string): z.ZodType<Text> {
  return z.string().describe(description) as unknown as z.ZodType<Text>;
}

export function nodeIdSchema(description: string): z.ZodType<NodeId> {
  return textSchema<NodeId>(description);
}

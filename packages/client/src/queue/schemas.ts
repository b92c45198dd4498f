// Applies the schemas of a queue.
import { StompClientError } from '../connection/client-error.ts';
import type { SchemaIssue, SchemaVerdict, StandardSchema } from '../api/queues.ts';

/** An error lists at most this many issues. */
const listedMax = 10;

/** @throws StompClientError `misuse` */
export function checkSchema(option: string, schema: StandardSchema | undefined): void {
  if (schema === undefined || typeof schema?.['~standard']?.validate === 'function') return;
  const message = `queue: ${option} must be a Standard Schema, such as one of zod or valibot`;
  throw new StompClientError('misuse', message);
}

/** Makes the error for a value that a schema refuses. `problem` lists the issues. */
export type SchemaRefusal = (problem: string, issues: readonly SchemaIssue[]) => Error;

/**
 * Calls `use` with the schema's output for the value. It does so at once unless the schema is asynchronous, so that
 * jobs keep the order of their calls.
 */
export function withOutput<T>(
  schema: StandardSchema,
  value: unknown,
  refuse: SchemaRefusal,
  use: (output: unknown) => T,
): T | Promise<Awaited<T>> {
  const decide = (verdict: SchemaVerdict<unknown>): T => {
    if (verdict.issues !== undefined) throw refuse(describeIssues(verdict.issues), verdict.issues);
    return use(verdict.value);
  };
  const verdict = schema['~standard'].validate(value);
  return 'then' in verdict ? (verdict.then(decide) as Promise<Awaited<T>>) : decide(verdict);
}

function describeIssues(issues: readonly SchemaIssue[]): string {
  const listed = issues.slice(0, listedMax).map(({ message, path = [] }) => {
    const place = Array.from(path, (step) => String(typeof step === 'object' ? step.key : step)).join('.');
    return place === '' ? message : `${place}: ${message}`;
  });
  if (issues.length > listedMax) listed.push(`and ${issues.length - listedMax} more`);
  return listed.join('; ');
}

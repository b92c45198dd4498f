import { parseJsonOrNull } from '@lockstep/kernel';

import { withHost } from '../virtual-host.ts';

/** The node refused a request or failed to answer it. The message is the node's own. */
export class ApiError extends Error {
  /** HTTP status; 0: the node did not answer. */
  readonly status: number;
  /** The body of the answer. */
  readonly answer: unknown;

  constructor(reason: string, status: number, answer: unknown = null) {
    super(reason);
    this.status = status;
    this.answer = answer;
  }
}

export interface ApiAnswer<T> {
  readonly value: T;
  /** Nodes that did not answer, so `value` is incomplete. */
  readonly missing: readonly string[];
}

const silent = 'this node does not answer';
const sessionPath = 'api/v1/session';

export type Method = 'GET' | 'POST' | 'DELETE';

let loggedOut: () => void = () => {};
let forbidden: (path: string) => void = () => {};

/** Sets the function to call when the node requires a login again. */
export function whenLoggedOut(listener: () => void): void {
  loggedOut = listener;
}

/** Sets the function to call when the node says that the user lacks a permission. */
export function whenForbidden(listener: (path: string) => void): void {
  forbidden = listener;
}

/** Longer than the master can need for a large queue. */
const answerMsMax = 60_000;

/** Sends a request to the node that served this page. @throws ApiError */
export async function ask<T>(
  method: Method,
  path: string,
  body?: object,
  withinMs: number = answerMsMax,
): Promise<ApiAnswer<T>> {
  const { response, text } = await sendAsGiven(method, withHost(path), JSON.stringify(body), withinMs);
  const value = parseJsonOrNull(text);
  if (response.status === 401 && path !== sessionPath) loggedOut();
  if (response.status === 403) forbidden(path);
  // A proxy answers in the place of a node that it can't reach.
  if (response.status >= 502 && reasonOf(value) === null) throw new ApiError(silent, 0);
  if (!response.ok)
    throw new ApiError(reasonOf(value) ?? `the answer has the status ${response.status}`, response.status, value);
  const missing = response.headers.get('lockstep-missing')?.split(',') ?? [];
  return { value: value as T, missing };
}

/**
 * Sends a request as it is given, and returns the answer, whatever its status.
 * @throws ApiError if the node does not answer, or the connection ends before the answer does
 */
export async function sendAsGiven(
  method: Method,
  path: string,
  body: string | undefined,
  withinMs: number = answerMsMax,
): Promise<{ readonly response: Response; readonly text: string }> {
  const json = method === 'POST' ? { headers: { 'content-type': 'application/json' }, body: body ?? null } : {};
  try {
    const response = await fetch(path, { method, signal: AbortSignal.timeout(withinMs), ...json });
    return { response, text: await response.text() };
  } catch {
    throw new ApiError(silent, 0);
  }
}

function reasonOf(value: unknown): string | null {
  if (typeof value !== 'object' || value === null) return null;
  const { reason, detail } = value as { readonly reason?: unknown; readonly detail?: unknown };
  const said = reason ?? detail;
  return typeof said === 'string' ? said : null;
}

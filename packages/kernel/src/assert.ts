/** Reports a violated invariant. The state can no longer be trusted, so the process ends. */
export class AssertionError extends Error {
  override readonly name = 'AssertionError';
}

/**
 * Also active in production. Use it for conditions that only a bug can violate, never to validate input.
 * docs/internals/architecture.md has the rules.
 * @throws AssertionError when `condition` is false.
 */
export function assert(condition: boolean, message: string): asserts condition {
  if (!condition) throw new AssertionError(message);
}

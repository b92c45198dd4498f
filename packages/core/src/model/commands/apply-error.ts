import { AssertionError } from '@lockstep/kernel';

import { describeCommand } from './inspect.ts';

/**
 * A bug has thrown while a committed command was applied, so the state may be half changed. No node skips the command,
 * because the replicas would then differ. Offline tools begin again without it, as if its entry were damaged.
 */
export class ApplyError extends AssertionError {
  readonly position: number;
  /** Equal for all failures at one place in the code. */
  readonly origin: string;

  constructor(position: number, command: Uint8Array, cause: unknown) {
    const { message, stack = '' } = cause instanceof Error ? cause : new Error(String(cause));
    super(`entry ${position} of the log (${describeCommand(command)}) cannot be applied: ${message}`, { cause });
    this.position = position;
    this.origin = stack.slice(stack.indexOf('\n    at '));
    // A report needs the place of the bug, and not the place where it was caught.
    this.stack = `${this.name}: ${this.message}${this.origin}`;
  }
}

/** Exit codes of all commands. Scripts rely on them. */
export const exitCodes = { fine: 0, failed: 1, usage: 2, unreachable: 3, incomplete: 4 } as const;

/**
 * A node exits at the latest this long after the request to stop. That is longer than it waits for slow consumers. An
 * exit before the orderly stop has finished is safe, because confirmed messages are on disk. `pnpm run manifests`
 * derives the stop timeouts of the files in `deploy` from this value.
 */
export const stopMsMax = 28_000;

/** Ends the command with a message for the user and an exit code. Any other exception is a bug. */
export class CommandError extends Error {
  override readonly name = 'CommandError';
  readonly exitCode: number;
  constructor(exitCode: number, message: string, cause?: unknown) {
    super(message, { cause });
    this.exitCode = exitCode;
  }
}

/** Parses the value of a flag such as `--count`. @throws CommandError */
export function parseWholeNumber(flag: string, text: string, min: number): number {
  const value = Number(text);
  if (/^\d+$/.test(text) && Number.isSafeInteger(value) && value >= min) return value;
  throw new CommandError(exitCodes.usage, `${flag}: '${text}': must be a whole number of at least ${min}`);
}

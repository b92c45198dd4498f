import type { NodeId } from '@lockstep/kernel';

/** Other members lack entries that this one knows to be committed, so some member has forgotten them. */
export class DivergenceError extends Error {
  override readonly name = 'DivergenceError';
  /** The logs agree below this entry; null: it is not known where they part. */
  readonly fromIndex: number | null;
  /** The others have a leader, and go on without this member's entries. */
  readonly isOutvoted: boolean;

  constructor(others: readonly NodeId[], fromIndex: number | null, isOutvoted = true) {
    const names = `${others.length === 1 ? 'node' : 'nodes'} ${others.join(', ')}`;
    const since = fromIndex === null ? '' : `, from entry ${fromIndex} on`;
    super(
      `this node has committed entries that are missing on ${names}${since}: a member was started with old or incomplete data, and this node may have the only copies of confirmed messages`,
    );
    this.fromIndex = fromIndex;
    this.isOutvoted = isOutvoted;
  }

  advice(directory: string): string {
    const next = this.isOutvoted
      ? 'at its next start, it moves its data into a folder of that directory, and catches up with the others'
      : `start it again when the others have a master; if they can't elect one, \`lockstep restore ${directory}\` makes a broker of this data`;
    return `this node has kept its data: bring its messages into the running broker with \`lockstep restore ${directory} --admin URL\`; ${next}`;
  }
}

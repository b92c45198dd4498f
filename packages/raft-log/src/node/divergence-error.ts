import type { NodeId } from '@lockstep/kernel';

/** Other members lack entries that this one knows to be committed, so some member has forgotten them. */
export class DivergenceError extends Error {
  override readonly name = 'DivergenceError';
  /** The logs agree below this entry; null: it is not known where they part. */
  readonly fromIndex: number | null;

  constructor(others: readonly NodeId[], fromIndex: number | null) {
    const names = `${others.length === 1 ? 'node' : 'nodes'} ${others.join(', ')}`;
    const since = fromIndex === null ? '' : `, from entry ${fromIndex} on`;
    super(
      `this node has committed entries that are missing on ${names}${since}: a member was started with old or incomplete data, and this node may have the only copies of confirmed messages`,
    );
    this.fromIndex = fromIndex;
  }

  advice(directory: string): string {
    return `this node has kept its data: ${describeRescue(directory, this.fromIndex)}, then move the directory away and start this node with an empty one`;
  }
}

/** Says how the messages of a stopped node get into a broker that lacks its entries. `fromIndex`: see `DivergenceError`. */
export function describeRescue(directory: string, fromIndex: number | null): string {
  return fromIndex === null
    ? `save its messages with \`lockstep export ${directory} FILE\`, and bring them into the running broker with \`lockstep import FILE\`, which doubles those that the broker has`
    : `bring its messages into the running broker with \`lockstep reconcile ${directory} --from-entry ${fromIndex} --yes\``;
}

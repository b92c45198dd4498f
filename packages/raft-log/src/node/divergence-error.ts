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
      `this node has committed entries that are missing on ${names}${since}: a member was started with old or incomplete data, and this node may have the only copies of confirmed messages, which \`lockstep export\` saves`,
    );
    this.fromIndex = fromIndex;
  }

  advice(directory: string): string {
    const flag = this.fromIndex === null ? '' : ` --from-entry ${this.fromIndex}`;
    return `this node has kept its data: save its messages with \`lockstep export ${directory} FILE${flag}\`, bring them into the running broker with \`lockstep import FILE\`, then move the directory away and start this node with an empty one`;
  }
}

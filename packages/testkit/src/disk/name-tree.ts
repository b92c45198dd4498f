import type { SimRandom } from '../random.ts';
import type { FileNode } from './file-node.ts';

export class DirectoryNode {
  readonly type = 'directory';
  /** The names that readers see. */
  readonly current: Map<string, TreeNode> = new Map();
  /** The names that survive a crash. */
  readonly durable: Map<string, TreeNode> = new Map();
}

export type TreeNode = FileNode | DirectoryNode;

interface NameLocation {
  readonly directory: DirectoryNode;
  readonly name: string;
}

/** An atomic change of names: `node` is added at one place, removed from another, or both (a rename). */
interface NameChange {
  readonly node: TreeNode;
  readonly enter: NameLocation | null;
  readonly leave: NameLocation | null;
}

/** The directory whose `syncDirectory` makes the change durable. For a rename this is the target. */
function syncingDirectoryOf(change: NameChange): DirectoryNode {
  return (change.enter ?? (change.leave as NameLocation)).directory;
}

function applyTo(view: (directory: DirectoryNode) => Map<string, TreeNode> | undefined, change: NameChange): void {
  const { node, enter, leave } = change;
  if (leave !== null) {
    const names = view(leave.directory);
    if (names?.get(leave.name) === node) names.delete(leave.name);
  }
  if (enter !== null) view(enter.directory)?.set(enter.name, node);
}

/** The names of files and directories, with the changes that are not durable yet. */
export class NameTree {
  readonly root: DirectoryNode = new DirectoryNode();
  #unsynced: NameChange[] = [];

  enter(directory: DirectoryNode, name: string, node: TreeNode): void {
    this.#change({ node, enter: { directory, name }, leave: null });
  }

  leave(directory: DirectoryNode, name: string, node: TreeNode): void {
    this.#change({ node, enter: null, leave: { directory, name } });
  }

  move(node: TreeNode, from: NameLocation, to: NameLocation): void {
    this.#change({ node, enter: to, leave: from });
  }

  sync(directory: DirectoryNode): void {
    for (const change of this.#unsynced) {
      if (syncingDirectoryOf(change) === directory) applyTo((of) => of.durable, change);
    }
    // A durable change supersedes earlier changes of the same node, in any directory.
    const settled = new Set<TreeNode>();
    const left: NameChange[] = [];
    for (const change of this.#unsynced.toReversed()) {
      if (syncingDirectoryOf(change) === directory) settled.add(change.node);
      else if (!settled.has(change.node)) left.push(change);
    }
    this.#unsynced = left.toReversed();
  }

  /**
   * The tree after a crash. Each unsynced change of names survives with the probability `survival`, but
   * never without the earlier changes of the same node. The content of files follows their own `survivor`.
   */
  survivor(survival: number, random: SimRandom): NameTree {
    const views = new Map<DirectoryNode, Map<string, TreeNode>>();
    const view = (directory: DirectoryNode): Map<string, TreeNode> =>
      views.getOrInsertComputed(directory, () => new Map(directory.durable));
    const lost = new Set<TreeNode>();
    for (const change of this.#unsynced) {
      if (!lost.has(change.node) && random.chance(survival)) applyTo(view, change);
      else lost.add(change.node);
    }
    const tree = new NameTree();
    const copy = (from: DirectoryNode, to: DirectoryNode): void => {
      for (const [name, node] of view(from)) {
        const copied = node.type === 'file' ? node.survivor(survival, random) : new DirectoryNode();
        if (node.type === 'directory') copy(node, copied as DirectoryNode);
        to.current.set(name, copied);
        to.durable.set(name, copied);
      }
    };
    copy(this.root, tree.root);
    return tree;
  }

  #change(change: NameChange): void {
    applyTo((directory) => directory.current, change);
    this.#unsynced.push(change);
  }
}

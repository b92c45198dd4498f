/** State of a node's process, as known by the cluster runner. */
export type NodeProcessState = 'starting' | 'running' | 'paused' | 'down';

export interface NodeProcessView {
  readonly id: string;
  condition: NodeProcessState;
  /** Last reported role; null before the first report. */
  role: string | null;
  /** The master according to this node. */
  master: string | null;
}

/** An event that stopped the master, with its time. */
interface Outage {
  readonly id: string;
  readonly what: string;
  readonly atMs: number;
}

/** Tracks the reported roles and the process states of a local cluster, and describes changes as text. */
export class ClusterView {
  readonly nodes: readonly NodeProcessView[];
  readonly #nowMs: () => number;
  #outage: Outage | null = null;
  #lastMaster: string | null = null;

  constructor(ids: readonly string[], nowMs: () => number) {
    this.nodes = ids.map((id) => ({ id, condition: 'starting', role: null, master: null }));
    this.#nowMs = nowMs;
  }

  /** The node that serves as master. A paused node may believe that it is the master, but does not count. */
  get master(): string | null {
    const masters = this.nodes.filter(({ condition, role }) => condition === 'running' && role === 'master');
    // A paused master that is resumed reports itself as master for a moment, until it learns of its successor. The node
    // that became master last is then preferred.
    return masters.find(({ id }) => id === this.#lastMaster)?.id ?? masters[0]?.id ?? null;
  }

  /** Example: `a master · b slave · c down`. */
  get summary(): string {
    return this.nodes.map((node) => `${node.id} ${stateText(node)}`).join(' · ');
  }

  node(id: string): NodeProcessView {
    const found = this.nodes.find((node) => node.id === id);
    if (found === undefined) throw new RangeError(`no node ${id}`);
    return found;
  }

  /** Records a reported role. Returns the text to show, or null if nothing changed. */
  recordRole(id: string, role: string, master: string | null): string | null {
    const node = this.node(id);
    if (node.condition === 'down' || node.condition === 'paused') return null;
    // A candidate has no master, even if it reports one.
    const isSame = node.role === role && (node.master === master || role === 'candidate');
    if (node.condition === 'running' && isSame) return null;
    node.condition = 'running';
    node.role = role;
    node.master = master;
    switch (role) {
      case 'master':
        return this.#describeMaster(id);
      case 'slave':
        return `${id} is a slave of ${master}`;
      case 'candidate':
        return `${id} is looking for a master`;
      case 'learner':
        return `${id} is copying data from the other nodes, and cannot vote yet`;
      default:
        return `${id} is ${role}`;
    }
  }

  /** Records a change of a node's process. Returns the text to show. */
  recordCondition(id: string, condition: NodeProcessState, what: string): string {
    const node = this.node(id);
    // If no node reports itself as master, as when the master has lost its majority, the last known master still counts
    // as the master.
    const wasMaster = node.condition === 'running' && (this.master ?? this.#lastMaster) === id;
    node.condition = condition;
    if (condition !== 'running') node.role = null;
    if (wasMaster && (condition === 'down' || condition === 'paused')) {
      this.#outage = { id, what, atMs: this.#nowMs() };
    }
    return `${id} ${what}${this.#majorityWarning(condition)}`;
  }

  #describeMaster(id: string): string {
    this.#lastMaster = id;
    const outage = this.#outage;
    this.#outage = null;
    if (outage === null || outage.id === id) return `${id} is the master`;
    const seconds = ((this.#nowMs() - outage.atMs) / 1000).toFixed(2);
    return `${id} is the master, ${seconds} s after ${outage.id} ${outage.what}`;
  }

  #majorityWarning(condition: NodeProcessState): string {
    if (condition !== 'down' && condition !== 'paused') return '';
    const up = this.nodes.filter((node) => node.condition === 'running' || node.condition === 'starting').length;
    if (up * 2 > this.nodes.length) return '';
    return `: ${up} of ${this.nodes.length} nodes ${up === 1 ? 'is' : 'are'} left, which is not a majority; nothing is acknowledged until a node is revived`;
  }
}

function stateText({ condition, role }: NodeProcessView): string {
  return condition === 'running' ? (role ?? 'running') : condition;
}

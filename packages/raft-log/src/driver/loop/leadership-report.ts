import type { RaftNode } from '../../node/raft-node.ts';
import type { ElectionLogger } from './election-logger.ts';
import type { LeadershipState, StateMachine } from '../types.ts';

export interface LeadershipReportPorts {
  readonly node: RaftNode;
  readonly machine: Pick<StateMachine, 'leadershipChanged'>;
  readonly electionLogger: ElectionLogger;
  /** Called when this member's leadership of a term has ended. */
  readonly ended: () => void;
}

/** Reports changes of this member's role to the state machine. */
export class LeadershipReport {
  readonly #ports: LeadershipReportPorts;
  #reported: LeadershipState = { leading: false, role: 'follower', leader: null, term: 0 };

  constructor(ports: LeadershipReportPorts) {
    this.#ports = ports;
  }

  /** The state machine has been told that this member leads. */
  get leading(): boolean {
    return this.#reported.leading;
  }

  /** Called at least once per turn. `appliedIndex`: the last entry that the state machine has applied. */
  update(appliedIndex: number): void {
    const { node, machine, electionLogger, ended } = this.#ports;
    const { role, term, leader } = node;
    const before = this.#reported;
    electionLogger.logChange(node);
    const stillLeading = before.leading && role === 'leader' && before.term === term;
    // A leader's first entry of its term follows everything committed before, so once it is applied, so is the rest
    // (Raft §8).
    const nowLeading = role === 'leader' && node.isServing && node.termAt(appliedIndex) === term;
    const leading = stillLeading || nowLeading;
    if (before.leading === leading && before.role === role && before.leader === leader && before.term === term) return;
    if (before.role === 'leader' && (role !== 'leader' || before.term !== term)) ended();
    this.#reported = { leading, role, leader, term };
    machine.leadershipChanged(this.#reported);
  }
}

import { formatAddress, isIpAddress } from '@lockstep/kernel';
import type { Address, Logger, NodeId } from '@lockstep/kernel';

import type { PeerProblem } from '../replicated-log-options.ts';
import type { DetourMemory, Whereabouts } from './detour-file.ts';
import { tryHandshake } from './dial-channel.ts';
import type { PeerPorts } from './handshake-run.ts';
import type { OutgoingPeerConnection } from './outgoing-peer-connection.ts';
import type { PeerHello } from './peer-hello.ts';
import { SuccessorCheck } from './successor-check.ts';

/** The host name gets this much time before a detour is tried. It usually leads to the peer. */
const headStartMs = 300;
/** The pause between two trial handshakes. */
const trialEveryMs = 1000;
/** A host name that is wrong for longer than this is not merely cached. */
const staleMsMax = 60_000;

export interface DetourPorts extends PeerPorts {
  readonly log: Logger;
  readonly detours: DetourMemory;
  /** Whether this node has every entry that was committed before the call. Never rejects. */
  readonly confirmLog: () => Promise<boolean>;
}

/**
 * Reaches a peer whose host name is stale, at the IP address from which the peer has called: a *detour*.
 *
 * Example: Kubernetes replaces the pod b, and name servers return its old address for another 30 s. The new process
 * calls a from 10.0.0.9. Node a gets no answer at `b.nodes:61619`, so it tries a handshake at `10.0.0.9:61619`. The
 * caller answers there, and a connects to it. When the caller also answers at its name, the detour ends, and the
 * connection stays.
 *
 * - The address comes from an accepted connection, so only an authenticated member can supply it.
 * - The caller must be the successor of the process that this node has known (`SuccessorCheck`).
 * - The caller may still be a copy of the disk, which has forgotten entries that the member has acknowledged. So this
 *   node must have all committed entries itself (`confirmLog`). The caller's vote then elects nobody who lacks them: it
 *   reaches only nodes that have passed this check, and only these can vote for the caller.
 * - A detour leads to the process that has called, and to no other. Behind NAT, a proxy or a sidecar, the trial finds
 *   nothing or another node. It has no effects, and the attempts at the name go on beside it.
 * - A member whose configured address is an IP address gets no detour. It moves only by an operator's command.
 */
export class DetourFinder {
  readonly #peer: NodeId;
  readonly #outgoing: OutgoingPeerConnection;
  readonly #ports: DetourPorts;
  readonly #hasName: boolean;
  readonly #successors: SuccessorCheck;
  /** The process that has last answered at the host name. */
  #namedRun = '';
  /** Infinite while a trial runs. */
  #untilTrialMs = headStartMs;
  #detourMs = 0;

  constructor(peer: NodeId, outgoing: OutgoingPeerConnection, ports: DetourPorts) {
    this.#peer = peer;
    this.#outgoing = outgoing;
    this.#ports = ports;
    this.#successors = new SuccessorCheck(ports.clock);
    this.#hasName = !isIpAddress(outgoing.address.host);
  }

  /** A lasting detour hides a wrong address until both nodes restart. Null: there is none. */
  get problem(): PeerProblem | null {
    const { address, detour, isUp } = this.#outgoing;
    if (!isUp || detour === null || this.#detourMs < staleMsMax) return null;
    const text = `it does not answer at ${formatAddress(address)}, but only at ${formatAddress(detour)}`;
    return { text, isDistrust: false, isConnected: true };
  }

  /**
   * Whether the host name may lead to another machine than that of the peer, so that a refusal there proves nothing.
   * `caller`: that of the open incoming connection; null: there is none.
   */
  mayBeStale(caller: Whereabouts | null): boolean {
    if (caller === null || caller.run === this.#namedRun) return false;
    return this.#detourTo(caller) !== null && this.#successors.isSuccessor(caller.run);
  }

  /** See `SuccessorCheck.noteCall`. */
  noteCall(hello: PeerHello): void {
    this.#successors.noteCall(hello);
  }

  /** See `SuccessorCheck.noteCommitted`. */
  noteCommitted(index: number): void {
    this.#successors.noteCommitted(index);
  }

  /** Called when the outgoing connection has been accepted. */
  connected(hello: PeerHello): void {
    const { address, detour, run } = this.#outgoing;
    this.#successors.noteConnected(hello);
    this.#detourMs = 0;
    if (detour === null) return this.#confirmName();
    this.#ports.detours.remember(this.#peer, { host: detour.host, run });
    this.#ports.log.info(
      `node ${this.#peer} has not answered at ${formatAddress(address)}, so this node has connected to it at ${formatAddress(detour)}, from where it has called`,
    );
  }

  /** Counts `ms` in which the outgoing connection was down, or took a detour. `caller`: see `mayBeStale`. */
  tick(ms: number, caller: Whereabouts | null): void {
    if (this.#outgoing.isUp) {
      this.#detourMs += ms;
      this.#runWhenDue(ms, () => this.#tryName());
      return;
    }
    this.#successors.noteLost();
    const isSuccessor = caller !== null && this.#successors.isSuccessor(caller.run);
    const whereabouts = isSuccessor ? caller : this.#ports.detours.recall(this.#peer);
    const detour = whereabouts && this.#detourTo(whereabouts);
    if (whereabouts === null || detour === null || this.#outgoing.detour !== null) this.#restartHeadStart();
    else this.#runWhenDue(ms, () => this.#tryDetour(detour, whereabouts.run));
  }

  /** Null: there can be none. */
  #detourTo({ host, run }: Whereabouts): Address | null {
    const { address } = this.#outgoing;
    return this.#hasName && run !== '' && host !== address.host ? { host, port: address.port } : null;
  }

  #restartHeadStart(): void {
    if (this.#untilTrialMs !== Infinity) this.#untilTrialMs = headStartMs;
  }

  #runWhenDue(ms: number, trial: () => Promise<void>): void {
    this.#untilTrialMs -= ms;
    if (this.#untilTrialMs > 0) return;
    this.#untilTrialMs = Infinity;
    void trial().then(() => (this.#untilTrialMs = trialEveryMs));
  }

  async #tryDetour(detour: Address, run: string): Promise<void> {
    const wasAccepted = this.#ports.detours.recall(this.#peer)?.run === run;
    const needsOwnLog = !wasAccepted && this.#successors.mayHaveForgotten(run);
    if (needsOwnLog && !(await this.#ports.confirmLog())) return;
    if (await this.#answers(detour, run)) this.#outgoing.dialAt(detour);
  }

  async #tryName(): Promise<void> {
    const { address, detour, run } = this.#outgoing;
    const answers = await this.#answers(address, run);
    if (!answers || this.#outgoing.detour !== detour) return;
    this.#outgoing.detour = null;
    this.#confirmName();
    this.#ports.log.info(`node ${this.#peer} answers at ${formatAddress(address)} again`);
  }

  #confirmName(): void {
    this.#namedRun = this.#outgoing.run;
    this.#restartHeadStart();
    this.#ports.detours.forget(this.#peer);
  }

  async #answers(address: Address, run: string): Promise<boolean> {
    const { hello } = await tryHandshake(this.#ports, address);
    return hello?.node === this.#peer && hello.run === run;
  }
}

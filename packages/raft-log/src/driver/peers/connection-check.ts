import type { Address } from '@lockstep/kernel';

import type { PeerProblem } from '../replicated-log-options.ts';
import { tryHandshake } from './dial-channel.ts';
import type { PeerPorts } from './handshake-run.ts';
import type { HelloRefusal } from './peer-hello.ts';

/** The time between two trial handshakes, after one that has succeeded and after one that has failed. */
const trialEveryMs = 15_000;
const trialAgainMs = 2000;

const noAnswer: PeerProblem = { text: 'its address does not answer', isDistrust: false, isConnected: false };
const noCall: PeerProblem = { ...noAnswer, text: 'it opens no connection to this node' };

/**
 * Finds out why this node and one peer cannot connect.
 *
 * Certificates are checked only in a handshake, so open connections hide a bad renewal. For example, node c gets a
 * certificate from a new authority that b does not trust. The two work together until the master fails and b must open
 * a channel to c. With TLS, this class therefore tries a new handshake with the connected peer at intervals.
 */
export class ConnectionCheck {
  readonly #ports: PeerPorts;
  #ofLastDial: PeerProblem = noAnswer;
  #ofLastTrial: PeerProblem | null = null;
  /** Infinite while a trial runs. */
  #untilTrialMs = trialEveryMs;

  constructor(ports: PeerPorts) {
    this.#ports = ports;
  }

  /** `isUp`: this node's connection to the peer is open. `isCalled`: the peer's connection to this node is open. */
  findProblem(isUp: boolean, isCalled: boolean): PeerProblem | null {
    if (!isUp) return this.#ofLastDial;
    return isCalled ? this.#ofLastTrial : noCall;
  }

  /** The peer's address has accepted this node, or no process listens there. Earlier refusals are outdated. */
  forgetRefusals(): void {
    this.#ofLastDial = noAnswer;
    this.#ofLastTrial = null;
  }

  noteRefusal({ code, text }: HelloRefusal, byPeer: boolean): void {
    const isDistrust = code === 'certificate' || code === 'secret';
    this.#ofLastDial = { text: byPeer ? `it refuses this node: ${text}` : text, isDistrust, isConnected: false };
  }

  /** Counts `ms` in which this node was connected to the peer at that address. */
  tick(ms: number, address: Address): void {
    if (this.#ports.tls === null) return;
    this.#untilTrialMs -= ms;
    if (this.#untilTrialMs > 0) return;
    this.#untilTrialMs = Infinity;
    void tryHandshake(this.#ports, address).then((trial) => {
      const problem =
        trial.hello === null ? { text: trial.text, isDistrust: trial.isDistrust, isConnected: true } : null;
      this.#ofLastTrial = problem;
      this.#untilTrialMs = problem === null ? trialEveryMs : trialAgainMs;
    });
  }
}

import type { NodeId } from '@lockstep/kernel';
import type { DeadMembers } from './dead-members.ts';
import type { DivergentPeers } from './divergent-peers.ts';
import type { ClusterBootstrap } from './cluster-bootstrap.ts';
import type { MembershipDriver } from '../membership/membership-driver.ts';
import type { PeerHello } from '../peers/peer-hello.ts';
import { isMemberMessage, isRecordsMessage, isRequestMessage, isSnapshotMessage } from '../peers/messages.ts';
import type { MeaningfulMessage } from '../peers/messages.ts';
import type { RaftLoop } from '../loop/raft-loop.ts';

export interface PeerTrafficPorts {
  readonly members: MembershipDriver;
  readonly bootstrap: ClusterBootstrap;
  readonly dead: DeadMembers;
  readonly divergent: DivergentPeers;
  /** Null until this node is a member. */
  readonly loop: () => RaftLoop | null;
  readonly isUp: (peer: NodeId) => boolean;
  /** A peer whose address refuses connections is dead. */
  readonly refusedMeansDead: boolean;
}

/** Dispatches peers' messages and connection events to the components that handle them. */
export class PeerTraffic {
  readonly #ports: PeerTrafficPorts;

  constructor(ports: PeerTrafficPorts) {
    this.#ports = ports;
  }

  /** Reports the peers' current connection states to the new Raft loop. */
  reportPeerStates(loop: RaftLoop): void {
    const { members, dead, isUp } = this.#ports;
    for (const peer of members.membership.peers.keys()) if (isUp(peer)) loop.onReconnect(peer);
    for (const peer of dead.all) loop.input({ type: 'peerDown', peer });
  }

  receive(message: MeaningfulMessage, from: NodeId): void {
    const { members, bootstrap, dead, divergent } = this.#ports;
    const loop = this.#ports.loop();
    dead.markAlive(from);
    // Each connection begins with an announcement.
    if (message.type === 'announce') divergent.receive(from, message.history);
    if (divergent.has(from)) return;
    if (isMemberMessage(message)) {
      if (message.type === 'announce' && message.configuration !== null)
        members.handleConfigurationHint(message.configuration, from);
      bootstrap.receive(message, from);
    } else if (isRequestMessage(message)) members.changes.receive(message, from);
    else if (isSnapshotMessage(message) || isRecordsMessage(message)) loop?.receiveTransfer(message, from);
    else loop?.receive(message);
  }

  authenticated(hello: PeerHello): void {
    this.#ports.dead.markAlive(hello.node);
    this.#ports.members.authenticated(hello);
    this.#ports.bootstrap.handleHello(hello);
  }

  reachable(peer: NodeId): void {
    const { members, bootstrap, dead, loop } = this.#ports;
    dead.markAlive(peer);
    members.reachable(peer);
    // The announcement goes first: a member ignores Raft messages from a node that it does not know to be founded.
    bootstrap.reachable(peer);
    loop()?.onReconnect(peer);
  }

  connectionRefused(peer: NodeId): void {
    const { members, dead, refusedMeansDead } = this.#ports;
    members.membership.connectionRefused(peer);
    if (refusedMeansDead) dead.markDead(peer);
  }
}

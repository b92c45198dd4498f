import type { NodeId } from '@lockstep/kernel';

import type { Configuration } from '../../node/index.ts';
import type { History } from '../history.ts';
import type { HelloRefusal, LocalIdentity, PeerHello } from '../peers/peer-hello.ts';
import type { Rival } from '../replicated-log-options.ts';
import type { AsideOrder, RejoinFile, TakeoverIdentity, TakeoverNotice } from '../standby/takeover-notice.ts';

/** All that this node knows of itself when it meets another one. */
export interface OwnSide {
  /** Its own hello. */
  readonly local: LocalIdentity;
  /** As stored; empty on a node without an identity. */
  readonly identity: TakeoverIdentity;
  readonly configurationIndex: number;
  /** The members of that configuration. Without one: the configured members. */
  readonly members: readonly NodeId[];
  readonly history: History;
  readonly lastIndex: number;
  readonly term: number;
  /** False while this node abstains. Its configuration may then be older than the entry that added this node. */
  readonly hasCaughtUp: boolean;
  /** The clusters whose logs its state continues. */
  readonly formerClusters: readonly string[];
  /** See `RestoredMembers.awaited`. */
  readonly awaited: readonly NodeId[];
}

/** A node of this broker has proved who it is. */
export interface HelloMeeting {
  /** `call`: it has dialled this node. `answer`: this node has dialled it. `inquiry`: see `PeerTransport.inquire`. */
  readonly type: 'call' | 'answer' | 'inquiry';
  readonly hello: PeerHello;
  /** The node that this one has dialled; null: any. */
  readonly expected: NodeId | null;
  /** Whether this node opens and accepts connections for that node id. */
  readonly isPeer: boolean;
}

/** A peer has answered with this hello, and has then refused this node as removed. */
export interface RefusalMeeting {
  readonly type: 'refusal';
  readonly hello: PeerHello;
  /** Null: the refusal lacks it, and proves nothing. */
  readonly history: History | null;
}

/** A node on trial (`MemberDirectory.beginTrial`) has announced its configuration. */
interface TrialMeeting {
  readonly type: 'trial';
  readonly configuration: Configuration | null;
  readonly history: History;
}

export type Meeting = HelloMeeting | RefusalMeeting | TrialMeeting;

/** What this node does about the other one. `Meetings` names the method that carries out each. */
export type MeetingEffect =
  | { readonly type: 'holdFounding'; readonly endsWithSilence: boolean }
  | { readonly type: 'releaseFounding' }
  | { readonly type: 'awaitAddition'; readonly rejoin: RejoinFile }
  | { readonly type: 'add'; readonly witness: boolean }
  | { readonly type: 'beginTrial' }
  | { readonly type: 'endTrial'; readonly later: Configuration | null }
  | { readonly type: 'noteRefusal'; readonly isBelieved: boolean; readonly history: History | null }
  | { readonly type: 'noteTakeover'; readonly takeover: TakeoverNotice }
  | { readonly type: 'noteNoTakeover' }
  | { readonly type: 'followTakeover'; readonly takeover: TakeoverNotice }
  | { readonly type: 'beReplaced'; readonly takeover: TakeoverNotice; readonly position: number }
  | { readonly type: 'tellToYield'; readonly clusterId: string }
  | { readonly type: 'yield'; readonly order: Partial<AsideOrder> }
  | { readonly type: 'noteRival'; readonly rival: Rival | null }
  | { readonly type: 'stayClosed' }
  | { readonly type: 'askAgain' };

export interface MeetingVerdict {
  /** Null: this node accepts the other one. Only a hello can be refused. */
  readonly refusal: HelloRefusal | null;
  readonly effects: readonly MeetingEffect[];
}

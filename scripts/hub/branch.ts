import type { ProcessNode } from '@lockstep/test/harness';

export const broadcastTopic = '/topic/news';

/** A broker that dials the hub, with the subscriptions of its users and one to `broadcastTopic`. */
export interface Branch {
  readonly name: string;
  /** Its process; null: the branch is simulated. */
  readonly node: ProcessNode | null;
  /** Makes the subscriptions. The hub learns them later. */
  subscribe(): Promise<void>;
  /** Ends the link's connection, and lets the link connect again. */
  reconnect(): Promise<void>;
  stop(): Promise<void>;
}

export interface BranchOptions {
  readonly name: string;
  readonly users: number;
  /** The STOMP ports of the hub's nodes. */
  readonly hubPorts: readonly number[];
  /** A subscriber of the branch has received a message with this body. */
  readonly onMessage: (body: string) => void;
}

/** What a user's page subscribes to, as in the guide for browsers. */
export function patternOfUser(branch: string, user: number): string {
  return `/topic/user.${branch}-${user}.>`;
}

export function topicOfUser(branch: string, user: number): string {
  return `/topic/user.${branch}-${user}.news`;
}

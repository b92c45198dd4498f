/** What the check of a law observes, and how it reports. `checks.ts` lists the checks. */
import type { StreamStatus } from '@lockstep/core';
import type { BrokerNode } from '@lockstep/node';

import type { BrokerName, Headers, RequestStep, Run, Settings, Step } from './run.ts';

/** A user in a virtual host. */
export interface Actor {
  readonly user: string;
  readonly broker: BrokerName;
  readonly host: string;
}

export interface Message {
  readonly command: string;
  readonly headers: Headers;
  readonly body: string;
}

export interface SentFrame extends Message {
  /** The index of the step. It is also the frame's `receipt`. */
  readonly step: number;
}

/** One connection of a client. */
export interface Peer extends Actor {
  readonly client: string;
  /** Its frames so far, from CONNECT on. */
  readonly sent: readonly SentFrame[];
  readonly isOpen: boolean;
}

/** A request to the admin port, without placeholders, and its answer. */
export interface Exchange extends Actor, Pick<RequestStep, 'route' | 'parameters' | 'query' | 'body'> {
  /** 0: there was no answer in time. */
  readonly status: number;
  readonly answer: string;
}

export interface QueueState {
  readonly host: string;
  /** Without the mark of its host. */
  readonly name: string;
  /** All declarations of the queue, by kind. They determine the queue's kind, limits and lifetime. */
  readonly declared: Readonly<Record<string, string>>;
  readonly topic: string | null;
  readonly depth: number;
  readonly bytes: number;
  /** The limits in force; 0: none. Null: it is not a stream. */
  readonly limits: Pick<StreamStatus, 'retain' | 'retainForMs' | 'retainBytes'> | null;
  readonly consumers: number;
  readonly paused: boolean;
  /** The messages that clients have replaced or removed by their keys, also those that have left. */
  readonly outdated: number;
}

/** By canonical name. */
export type Queues = ReadonlyMap<string, QueueState>;

export interface Finding {
  /** The sentence of the law that does not hold. */
  readonly rule: string;
  /** The `law` of its run. */
  readonly law?: Run['law'];
  /** Findings of a rule with the same shape probably have the same cause. */
  readonly shape: string;
  readonly detail: string;
  /**
   * With `cause`, the finding counts only if `steps` cause it. The run is played again without these steps, and must
   * then have no finding with the same `subject` in the same step. A finding whose `steps` are empty is not reported:
   * it exists only for this comparison.
   */
  readonly cause?: { readonly steps: readonly number[]; readonly subject: string };
}

/** The running brokers, as a check sees them. */
export interface Scene {
  readonly run: Run;
  /** The index of the current step. */
  readonly step: number;
  readonly nowMs: number;
  readonly brokers: readonly BrokerName[];
  readonly peers: readonly Peer[];
  /** The revisions that have been in force since that step began, the oldest first. */
  settingsSince(broker: BrokerName, step: number): readonly Settings[];
  /** The master's queues before and after the last step that has ended; null: there was no master. */
  queues(broker: BrokerName): { readonly before: Queues | null; readonly after: Queues | null };
  nodes(broker: BrokerName): readonly BrokerNode[];
  report(finding: Finding): void;
}

export interface LawCheck {
  /** Gets the steps that the stage does not know. `isLeftOut`: see `PlayOptions.without`. */
  play?(step: Step, isLeftOut: boolean): Promise<void>;
  /** Plays the check's own part after the last step. */
  act?(): Promise<void>;
  sent?(peer: Peer, frame: SentFrame): void;
  received?(peer: Peer, frame: Message): void;
  answered?(exchange: Exchange): void;
  /** `actor`: the user whose frame or request it was. */
  stepEnded?(step: Step, actor: Actor | null): void;
  /** Whether the run must go on after its last step, for a limited time. */
  isWaiting?(): boolean;
  runEnded?(): void;
}

/** The mark in the body and in the `correlation-id` of the message of a step. */
export const markOf = (step: number): string => `mark-${step}`;

/** The steps whose marks occur in the text. */
export function marksIn(text: string): readonly number[] {
  return [...new Set(Array.from(text.matchAll(/mark-(\d+)/g), ([, step]) => Number(step)))];
}

export function textOf({ headers, body }: Message): string {
  return [...Object.values(headers), body].join('\n');
}

export function isDone({ status }: Exchange): boolean {
  return status >= 200 && status < 300;
}

/** The text without what differs from seed to seed. */
export function shapeOf(text: string): string {
  return text
    .replace(/user\.(?:ann|bob|eve)|orders(?:\.eu)?|payments/g, 'N')
    .replace(/\b(?:ann|bob|eve|worker)\b/g, 'U')
    .replace(/\b(?:shop|blog)\b/g, 'H')
    .replace(/(?:paris|rome)\d-[\w.-]+|\d+/g, '0');
}

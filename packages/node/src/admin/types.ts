import type { DeadLetter, HolderDetails, QueueStatus } from '@lockstep/core';
import type { NodeId } from '@lockstep/kernel';

/** An operator's request that changes queues. Names are canonical: `/queue/NAME`. */
export type QueueAdminRequest =
  /** Drops all messages that no consumer holds. */
  | { readonly type: 'purge'; readonly queue: string }
  /** Moves the first `count` messages (null: all) that match the selector and that no consumer holds. */
  | {
      readonly type: 'move';
      readonly queue: string;
      readonly to: string;
      readonly selector: string | null;
      readonly count: number | null;
    }
  /** Returns dead letters to their original queues: those that are in `queue` or came from it; null: all. */
  | { readonly type: 'retry'; readonly queue: string | null }
  | { readonly type: 'pause' | 'resume'; readonly queue: string }
  /** Deletes the queue with all its messages. `forced`: even if it has consumers. */
  | { readonly type: 'delete'; readonly queue: string; readonly forced: boolean };

export interface QueueAdminRefusal {
  readonly done: false;
  /** `unknown`: the request may have been carried out, not at all or in part. */
  readonly why: 'refused' | 'not-found' | 'busy' | 'no-leader' | 'unknown';
  /** For operators. */
  readonly reason: string;
  /** Number of messages that were certainly processed before that. */
  readonly messages: number;
}

export type QueueAdminResult =
  /** `warning`: the request names a queue that the master did not know, or a retry has left dead letters. */
  { readonly done: true; readonly messages: number; readonly warning?: string } | QueueAdminRefusal;

/** The response to `GET /api/v1/queues/{name}`. */
export interface QueueAdminView extends QueueStatus {
  /** Messages that no consumer holds. */
  readonly ready: number;
  /** The node that reports this view. */
  readonly by: NodeId;
  /** Whether the view comes from the master, which has confirmed that it still leads. Other nodes know no consumers. */
  readonly confirmed: boolean;
}

/** A message in its queue, as in `GET /api/v1/queues/{name}/messages`. */
export interface MessageView {
  readonly id: string;
  /**
   * `ready`: no consumer holds it. `held`: a consumer holds it. `settling`: its settlement is being committed.
   * `set-aside`: its record could not be read.
   */
  readonly state: HolderDetails['state'];
  /** The headers with which it would be delivered. Of repeated headers only the first one counts. */
  readonly headers: Readonly<Record<string, string>>;
  readonly deadLetter: DeadLetter | null;
  readonly bodyBytes: number;
  /** The requested part of the body: text if it is UTF-8, otherwise base64. */
  readonly body?: string;
  readonly bodyBase64?: string;
  readonly truncated: boolean;
}

export interface MessagesPage {
  readonly queue: string;
  readonly messages: readonly MessageView[];
  /** `from` of the next page; null if there is none now. */
  readonly next: number | null;
}

export interface PageQuery {
  readonly queue: string;
  /** The first message id; messages are listed in the order in which they were sent. */
  readonly from: number;
  readonly limit: number;
  /** Bytes to return of each body. */
  readonly bodyBytes: number;
}

/** The position at which a step of a request ended. */
export interface QueueAdminCursor {
  readonly queue: string;
  readonly from: number;
  /** Messages after this position are not affected. */
  readonly through: number;
  /** Number of messages that may still be processed; null: any number. */
  readonly left: number | null;
}

/** The result of one step on the master. `next` is null if the request is complete. */
export type QueueAdminStep = (
  | {
      readonly done: true;
      readonly messages: number;
      readonly next: QueueAdminCursor | null;
      /** Number of dead letters that a retry has left, because their origin is not at this broker. */
      readonly withoutOrigin?: number;
    }
  | QueueAdminRefusal
) & { readonly unknownQueue?: UnknownQueue };

/** A name that may be misspelt, and the most similar name of an existing queue. */
export interface UnknownQueue {
  readonly name: string;
  readonly nearest: string | null;
}

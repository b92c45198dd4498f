/**
 * Why a subscriber misses a message of a topic.
 *
 * - `backlog-limit`: too many messages waited for it.
 * - `time-to-live`: the message expired while it waited.
 * - `rejected`: the subscriber discarded it with NACK, or returned it too often.
 * - `disconnected`: the message waited for a client that was disconnected as too slow.
 * - `queue-full`: a durable subscription or another queue that is bound to the topic was full.
 */
export type TopicDropCause =
  | 'backlog-limit'
  | 'time-to-live'
  | 'rejected'
  | 'disconnected'
  | 'queue-full'
  | LinkDropCause;

/**
 * Why another broker misses a message of a topic that is not stored.
 *
 * - `link-full`: the link's rate limit or a buffer had no room.
 * - `link-down`: no link could send to that broker.
 * - `link-refused`: the link, or the broker at its end, did not accept the topic or the size.
 */
export type LinkDropCause = 'link-full' | 'link-down' | 'link-refused';

/** A subscriber misses `count` messages, by default one. `subscriber`: its session, queue or broker. */
export type TopicDropListener = (topic: string, cause: TopicDropCause, subscriber: string, count?: number) => void;

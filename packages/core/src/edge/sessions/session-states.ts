// The states of an `EdgeSession`. A session has one state in each of the four diagrams, and they change independently.
// `SessionRequests` explains the order of requests that they protect.
import type { Request } from '../../model/requests.ts';

/**
 * Whether the session's messages still take effect. After a refused request, no later message may do so.
 *
 * ```text
 *              this node refuses a request                 the earlier requests are complete
 *   accepting -----------------------------> refusalWaits -----------------------------------> refused
 *       |                                         |                                               ^
 *       +-----------------------------------------+-----------------------------------------------+
 *                                      the master refuses a request
 * ```
 *
 * | state          | a new SEND or COMMIT | a topic message that already waits for its turn  |
 * | -------------- | -------------------- | ------------------------------------------------ |
 * | `accepting`    | takes effect         | is published                                     |
 * | `refusalWaits` | is refused           | is published: it came before the refused request |
 * | `refused`      | is refused           | is refused                                       |
 *
 * A session that `isIndependent` has asked to continue after refusals, and stays `accepting`.
 */
export type RefusalState = 'accepting' | 'refusalWaits' | 'refused';

/**
 * Whether one of the session's messages is missing from the order in which the client sent them.
 *
 * ```text
 *             the master refuses a topic message, or a snapshot hides the outcome of a request
 *   complete ----------------------------------------------------------------------------------> gap
 * ```
 *
 * The master refuses the messages behind a gap, but the next master does not know the gap. This node therefore reports
 * the session to each new master (`ProposalSequence`).
 *
 * In an independent session, a refusal usually makes no gap. The exception is a request with several messages, such as a
 * COMMIT: its topic messages are published one by one afterwards, and the master can refuse one of them.
 */
export type Continuity = 'complete' | 'gap';

/**
 * Whether a new request could overtake topic messages of the session that wait outside the log.
 *
 * ```text
 *           a topic message starts to wait                a request would take a topic message into the log
 *   clear ---------------------------------> local ------------------------------------------------------> holding
 *     |                                        | a message waits, with links                                  ^
 *     |     a message waits, with links        v                                                              |
 *     +------------------------------------> linked ----------------------------------------------------------+
 * ```
 *
 * On a broker with links, a topic message that starts to wait leads to `linked` instead of `local`.
 *
 * When all requests in flight are complete, each state returns to `clear`, and the held requests are handled.
 */
export type TopicOrder =
  | { readonly state: 'clear' }
  /**
   * Only a subscriber of this broker can make the log store the waiting messages. None has done so as long as
   * `storedTopicsVersion` equals `version`.
   */
  | { readonly state: 'local'; readonly version: number }
  /** A linked broker may ask for the waiting messages at any time, so this node assumes that the log will store them. */
  | { readonly state: 'linked' }
  /** `requests`: the request that would have overtaken, and all later ones. */
  | { readonly state: 'holding'; readonly requests: Request[] };

export const clearOrder: TopicOrder = { state: 'clear' };
export const linkedOrder: TopicOrder = { state: 'linked' };

/**
 * Whether the `RequestGate` lets the session's requests through to `SessionRequests`.
 *
 * ```text
 *          a request takes the master several steps, such as the declaration of a stream
 *   open --------------------------------------------------------------------------------> closed
 *        <--------------------------------------------------------------------------------
 *                                    that request is answered
 * ```
 */
export type GateState = 'open' | 'closed';

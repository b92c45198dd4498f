/**
 * Why a link transfers nothing although it can connect. Unlike a broken line, most faults last until an operator acts.
 * `Link` therefore closes the connection with the fault's text, and retries only at its longest interval.
 *
 * Several faults concern a broker's *incarnation*: a number that rises whenever the broker loses data, so that others
 * do not mistake its new messages for old ones. For example, Lyon has confirmed the messages up to number 9 to Paris.
 * An operator then starts Lyon from yesterday's disk without `lockstep restore`, so its incarnation stays the same.
 * Lyon now reports number 5. Paris has deleted 6 to 9, and closes the link with `peer-went-back`.
 *
 * In the names and texts, "we" and "this broker" mean the broker that finds the fault: Paris in the example.
 */
export type LinkFault =
  /** The remote broker has this broker's id. */
  | 'same-id'
  /** The remote broker runs a version before 0.9.0. */
  | 'too-old'
  /** Another link is connected to a different broker with the same id. */
  | 'twin'
  /**
   * The remote broker knows a later incarnation of this broker. The fault ends when this broker has taken a new
   * incarnation.
   */
  | 'outdated'
  /**
   * The remote broker has lost messages that it had confirmed: it was restored from a backup without a new incarnation.
   */
  | 'peer-went-back'
  /**
   * This broker was restored from a backup without a new incarnation: the remote broker has received more of this
   * broker's messages than this broker remembers having sent.
   */
  | 'we-went-back'
  /**
   * The link has unconfirmed messages for one broker, and another broker answers at its address. The first one may have
   * stored them, so they wait for it, or for `lockstep links release`.
   */
  | 'bound-to-another'
  /** This broker has no memory for the subscriptions that the remote broker announces. */
  | 'too-much-demand'
  /** The remote side violates the link protocol. */
  | 'protocol';

/** The cause and the remedy, for operators. The broker that finds the fault also sends this text to the remote one. */
export const faultTexts: Readonly<Record<LinkFault, string>> = {
  'same-id': 'the remote broker has the same id as this broker: give each logical broker its own id (`broker`)',
  'too-old':
    'one broker of the link runs a version before 0.9.0, to which the other one does not link: upgrade the older broker',
  twin: 'another link is connected to a different broker with the same id: give each logical broker its own id (`broker`)',
  outdated:
    'the clock of this broker was behind when it was restored or set up again, or ahead before that, or another cluster has run under its id: its links start again',
  'peer-went-back':
    'the remote broker has lost messages that it had confirmed: it was started with an old copy of its data; stop it, and run `lockstep restore DATA` there',
  'we-went-back':
    'this broker has lost the record of messages that it had transferred: it was started with an old copy of its data; stop it, and run `lockstep restore DATA`',
  'bound-to-another':
    'messages wait for a different broker than the one that answers: connect the link to that broker, or return the messages to their queues with `lockstep links release`',
  'too-much-demand':
    "the subscriptions behind the link exceed their share of the heap at the broker that reports this: end some, narrow the link's `include`, or give that broker a larger heap",
  protocol: 'the remote broker violates the link protocol: check that both brokers run compatible versions',
};

import type { Logger, LogFields } from '@lockstep/kernel';

/** Rare states, with patterns for the log messages that report them. */
const logEvents: readonly (readonly [name: string, text: RegExp])[] = [
  ['snapshots offered', /: receiving a snapshot of /],
  ['snapshots installed', /^installed the snapshot from node /],
  ['snapshots: live records fetched', /fetching \d+ of its \d+ live records$/],
  ['journals void', /^the journal is void/],
  ['torn writes truncated', /^truncating a write that a crash interrupted/],
  ['journals truncated at damage, with loss of the vote', /has no vote until it has everything again$/],
  ['damaged records repaired by other members', /, is repaired: /],
  ['damage found by the scrubber', /^the scrubber found /],
  [
    'tables of retired segments rebuilt',
    /^(?:rebuilt the missing or damaged table of a retired segment|the table of a store file is damaged)/,
  ],
  ['compactions', /^compacted$/],
  ['disk space reserves released', /^the disk is full: released the disk space reserve/],
  ['slaves paused by a full disk', /the disk is full: this node stores no further entries/],
  ['SENDs refused because of a full disk', /: SENDs are refused until disk space is available again/],
  ['disk space available again', /^disk space is available again/],
  ['no disk space for a snapshot or old segments', /^(?:no room on the disk|not enough disk space) /],
  ['leadership transfers because of a slow disk', /^writes to this node's disk take .* transferring leadership/],
  ['members joined with an empty disk', /joins cluster .* with an empty disk/],
  ['leaders whose process ended', /^lost contact with the master.* its process has ended/],
  ['leases of silent nodes ended', /^the lease of node \S+ has expired/],
  ['silent leaders', /^lost contact with the master.* silent for too long/],
  ['leaders without a majority', /it has not heard from a majority for too long$/],
  ['leadership transfers', /^node \S+ transfers leadership to node/],
  ['clients disconnected without a master', /^no master for \d+ ms: closed the client connections/],
  ['clients disconnected by a node without progress', /^this node is behind the master and makes no progress for/],
  ['clients disconnected by a removed node', /^this node is no longer a member and serves no clients/],
  ['transactions whose topic message was refused', /^client must reconnect: its transaction is committed without/],
  ['new clients without a master', /^a new client found no master in time/],
];

/** Counts the events of a run, some of them from the nodes' logs. The counts prove which states the run has reached. */
export class EventCounter {
  readonly counts: Map<string, number> = new Map(logEvents.map(([name]) => [name, 0]));

  count(name: string): void {
    this.counts.set(name, (this.counts.get(name) ?? 0) + 1);
  }

  /** Creates a log that counts events and forwards all messages. Calls `onEvent` for each event. */
  countLog(log: Logger, onEvent: (name: string, fields?: LogFields) => void): Logger {
    const countMessage = (message: string, fields?: LogFields): void => {
      for (const [name, text] of logEvents) {
        if (!text.test(message)) continue;
        this.count(name);
        onEvent(name, fields);
        return;
      }
    };
    const forward =
      (write: (message: string, fields?: LogFields) => void) =>
      (message: string, fields?: LogFields): void => {
        countMessage(message, fields);
        write(message, fields);
      };
    return {
      debug: forward((message, fields) => log.debug(message, fields)),
      info: forward((message, fields) => log.info(message, fields)),
      warn: forward((message, fields) => log.warn(message, fields)),
      error: forward((message, fields) => log.error(message, fields)),
    };
  }
}

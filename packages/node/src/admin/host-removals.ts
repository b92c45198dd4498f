import type { Broker } from '@lockstep/core';
import { sleep, wholeHostName } from '@lockstep/kernel';
import type { Clock, Logger, Timer } from '@lockstep/kernel';

import type { LinkService } from '../links/link-service.ts';
import type { NodeLinks } from '../links/node-links.ts';
import type { ClientService } from './client-service.ts';
import type { ScheduleService } from './schedule-service.ts';
import { queuePages } from './queue-pages.ts';
import type { QueueService } from './queue-service.ts';
import type { QueueWork } from './queue-work.ts';

export interface HostRemovalPorts {
  readonly clock: Clock;
  readonly log: Logger;
  readonly broker: Pick<Broker, 'replica' | 'status' | 'mastershipNumber'>;
  /** Whether the settings in force at this node have the virtual host. */
  readonly hasHost: (host: string) => boolean;
  readonly work: Pick<QueueWork, 'proposeAndWait'>;
  readonly queueAdmin: Pick<QueueService, 'carryOut' | 'list' | 'localAccounts'>;
  readonly schedules: Pick<ScheduleService, 'list' | 'remove'>;
  readonly clients: Pick<ClientService, 'all'>;
  readonly links: Pick<LinkService, 'execute'>;
  readonly nodeLinks: Pick<NodeLinks, 'discardHost'>;
}

/**
 * Clients of a removed host can still send while the nodes close their connections. So a deletion first waits for the
 * connections to close, with this many checks, `closingCheckMs` apart.
 */
const closingChecksMax = 20;
const closingCheckMs = 100;
const roundsMax = 10;
/** This many deletions run at once, so that they share their writes to the disk. */
const deletedAtOnceMax = 16;
const retryMs = 1000;
const pollMs = 20;
const deletion = { type: 'delete', forced: true, ofRemovedHost: true } as const;

/**
 * Deletes the contents of virtual hosts that a revision of the settings has removed. The replicated state lists these
 * hosts until that is done, so every master continues the work (ADR 0037).
 */
export class HostRemovals {
  readonly #ports: HostRemovalPorts;
  readonly #running = new Set<string>();
  readonly #timers = new Set<Timer>();
  #isClosed = false;

  constructor(ports: HostRemovalPorts) {
    this.#ports = ports;
  }

  /** False: the host has no messages. This costs less than `countMessages`. */
  mayHaveMessages(host: string): boolean {
    const { replica } = this.#ports.broker;
    return replica.usageOf(host).messages > 0 || replica.state.links.linksWithCopies(host).length > 0;
  }

  /** Counts the messages and schedules that are stored for a virtual host, whether it exists or not. */
  async countMessages(host: string): Promise<number> {
    const { broker, queueAdmin } = this.#ports;
    let messages = broker.replica.listSchedules(host).length;
    for await (const page of queuePages(queueAdmin, { hosts: [host] })) for (const { depth } of page) messages += depth;
    return messages;
  }

  /** Resolves with false if the removal of the host is still going on after `limitMs`. */
  async waitFor(host: string, limitMs: number): Promise<boolean> {
    const { broker, clock } = this.#ports;
    for (const endMs = clock.monotonicMs() + limitMs; broker.replica.removingHosts.includes(host);) {
      if (clock.monotonicMs() >= endMs || this.#isClosed) return false;
      // This timer is not among those that `close` cancels, so the waiting request always gets its answer.
      await sleep(clock, pollMs);
    }
    return true;
  }

  /** Deletes all that the log holds of a removed host. Returns false if something remains. */
  async #deleteContents(host: string, isWanted: () => boolean): Promise<boolean> {
    const { queueAdmin, schedules, clients } = this.#ports;
    const goesOn = (): boolean => !this.#isClosed && !this.#ports.hasHost(host) && isWanted();
    for (let i = 0; i < closingChecksMax && (await clients.all('connections', '', [host])).items.length > 0; i++)
      await this.#pause(closingCheckMs);
    for (let round = 0; round < roundsMax && goesOn(); round++) {
      // This command is committed behind the messages in flight, so the lists below include those messages.
      const { done } = await queueAdmin.carryOut({ ...deletion, queue: wholeHostName(host) });
      if (!done) return false;
      const scheduled = await schedules.list(host);
      await inBatches(scheduled, goesOn, ({ id }) => schedules.remove(id, host));
      const queues = await this.#findQueues(host, round === 0);
      const hadBacklog = goesOn() && (await this.#discardBacklog(host));
      if (scheduled.length + queues.size === 0 && !hadBacklog) return true;
      await inBatches([...queues], goesOn, (queue) => this.#deleteQueue(queue));
    }
    return false;
  }

  close(): void {
    this.#isClosed = true;
    for (const timer of this.#timers) timer.cancel();
  }

  /**
   * Returns the host's queues that must be deleted. `withEmpty`: also the queues of which only an account is left,
   * because a later host of the same name would see these accounts.
   */
  async #findQueues(host: string, withEmpty: boolean): Promise<ReadonlySet<string>> {
    const { queueAdmin } = this.#ports;
    const queues = new Set<string>();
    for await (const page of queuePages(queueAdmin, { hosts: [host] }))
      for (const { name, depth, paused, topic } of page) if (depth > 0 || paused || topic !== null) queues.add(name);
    const accounts = withEmpty ? await queueAdmin.localAccounts(Infinity, [host]) : null;
    for (const { name } of accounts?.queues ?? []) queues.add(name);
    return queues;
  }

  /**
   * Discards what is kept for linked brokers in the host: their interests, which only the master can end, and the topic
   * messages on links. Returns false if there was nothing to discard.
   */
  async #discardBacklog(host: string): Promise<boolean> {
    const { broker, links, nodeLinks } = this.#ports;
    const bound = broker.replica.state.links.linksWithCopies(host);
    const interests = broker.mastershipNumber === 0 ? [] : broker.replica.state.links.interests.groups();
    if (bound.length === 0 && !interests.some((group) => group.host === host)) return false;
    nodeLinks.discardHost(host);
    for (const link of bound) await links.execute({ type: 'release', link });
    await this.#pause(closingCheckMs);
    return true;
  }

  /**
   * Deletes a queue after taking back its messages from links. A link serves only one host, so releasing all messages
   * of the link affects no other host.
   */
  async #deleteQueue(queue: string): Promise<void> {
    const { broker, links, queueAdmin } = this.#ports;
    for (const { link } of broker.status.describeQueue(queue).bound) await links.execute({ type: 'release', link });
    await queueAdmin.carryOut({ ...deletion, queue });
  }

  /**
   * Starts the deletions that are due on this master. While the state lists a removed host, call this method whenever
   * entries are applied or mastership changes.
   */
  continue(): void {
    const { replica, mastershipNumber } = this.#ports.broker;
    if (replica.removingHosts.length === 0 || mastershipNumber === 0 || this.#isClosed) return;
    for (const host of replica.removingHosts) {
      if (this.#running.has(host)) continue;
      this.#running.add(host);
      void this.#remove(host);
    }
  }

  async #remove(host: string): Promise<void> {
    const { broker, work, hasHost, log } = this.#ports;
    const isWanted = (): boolean => broker.mastershipNumber !== 0 && broker.replica.removingHosts.includes(host);
    // `continue` is called while the log applies entries, so the work begins after a pause.
    for (await this.#pause(0); isWanted(); await this.#pause(retryMs)) {
      // A host in `removingHosts` can still exist: a node's configuration file can define it, or a repair can have lost
      // the end of an earlier removal. The messages of such a host stay.
      if (!hasHost(host) && !(await this.#deleteContents(host, isWanted))) continue;
      if (this.#isClosed) return;
      if (typeof (await work.proposeAndWait((admin) => admin.endHostRemoval(host))) !== 'number') continue;
      log.info(`the removal of virtual host ${host} has ended`, { host });
      break;
    }
    this.#running.delete(host);
    this.continue();
  }

  /** Never resolves after `close`. */
  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      if (this.#isClosed) return;
      const timer = this.#ports.clock.setTimer(ms, () => {
        this.#timers.delete(timer);
        resolve();
      });
      this.#timers.add(timer);
    });
  }
}

async function inBatches<Item>(
  items: readonly Item[],
  goesOn: () => boolean,
  work: (item: Item) => Promise<unknown>,
): Promise<void> {
  for (let from = 0; from < items.length && goesOn(); from += deletedAtOnceMax)
    await Promise.all(items.slice(from, from + deletedAtOnceMax).map(work));
}

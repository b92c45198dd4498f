import { fullAccess, HostAccess } from '@lockstep/core';
import type { BrokerNodeOptions } from '@lockstep/node';
import type { History } from '../../history/history.ts';
import { CollectedTopic } from './collected-topic.ts';
import { CompositeSends } from './composite-sends.ts';
import type { Feature, FeatureContext } from './feature.ts';
import { RequestReply } from './request-reply.ts';
import { ScheduledMessages } from './scheduled-messages.ts';

const hosts = ['shop', '/lab.*'];

/** Admits every client to the host that it names. */
export const hostAccess: NonNullable<BrokerNodeOptions['access']> = {
  forListener: () => ({
    admit({ host = '' }, _from, answer) {
      answer({ outcome: 'admitted', access: hosts.includes(host) ? new HostAccess(fullAccess, host) : fullAccess });
      return () => {};
    },
  }),
  hasUsers: false,
  usersDigest: null,
  refusesClients: () => null,
  useCatalog() {},
  onChange() {},
  compareWith() {},
  membersChanged() {},
};

const kinds: readonly ((context: FeatureContext) => Feature)[] = [
  (context) => new CollectedTopic(context, 'durable'),
  (context) => new CollectedTopic(context, 'virtual'),
  (context) => new CompositeSends(context),
  (context) => new RequestReply(context),
  (context) => new ScheduledMessages(context),
];

/**
 * Runs one feature in two virtual hosts, with the same destinations, client-ids and duplicate ids. Whatever passes from
 * one host to the other is missing or repeated for one of the histories.
 */
export class VirtualHosts implements Feature {
  readonly #features: readonly Feature[];

  constructor(context: FeatureContext) {
    const start = context.random.pick([...kinds]);
    this.#features = hosts.map((host) => start({ ...context, host, random: context.random.fork(host) }));
  }

  close(): void {
    for (const feature of this.#features) feature.close();
  }

  get missing(): string | null {
    return this.#features.map(({ missing }) => missing).find((missing) => missing !== null) ?? null;
  }

  get errors(): readonly string[] {
    return this.#features.flatMap(({ errors }) => errors);
  }

  get histories(): readonly History[] {
    return this.#features.flatMap(({ histories }) => histories);
  }

  get seen(): Readonly<Record<string, number>> {
    return { 'virtual hosts': this.#features.length };
  }
}

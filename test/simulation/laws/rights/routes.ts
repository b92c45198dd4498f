import type { Actor, Scene } from '../law-check.ts';
import { linkUser } from '../run.ts';
import type { BrokerName, Entry } from '../run.ts';
import { isGranted } from './grants.ts';
import { entriesOf, listOf, matches } from './reference.ts';

export type Site = Pick<Actor, 'broker' | 'host'>;

/** A destination in which a message can be. */
export interface Place extends Site {
  readonly name: string;
  /**
   * The topic through which a client's binding has brought the message to this queue. Readers need the permission for
   * both the queue and the topic.
   */
  readonly topic?: string;
}

export const isSameSite = (one: Site, other: Site): boolean => one.broker === other.broker && one.host === other.host;

/** The links that have existed so far, each with its two ends. */
export function linksOf(scene: Scene): readonly { readonly link: Entry; readonly ends: readonly [Site, Site] }[] {
  return scene.brokers.flatMap((broker) => {
    const other: BrokerName = broker === 'paris' ? 'rome' : 'paris';
    if (!scene.brokers.includes(other)) return [];
    const links = scene.settingsSince(broker, 0).flatMap(({ links }) => links ?? []);
    return links.flatMap((link) => {
      const { localHost = '/', host = '/' } = link as Record<string, string>;
      // A broker without virtual hosts takes any name for its default host.
      const hosts = scene.settingsSince(other, 0).map(({ virtualHosts }) => (virtualHosts?.length ? host : '/'));
      return [...new Set(hosts)].map((there) => {
        const ends = [
          { broker, host: localHost },
          { broker: other, host: there },
        ] as const;
        return { link, ends };
      });
    });
  });
}

/** An operator who brings messages to `A::Q` also brings them to the subscribers of `Q`. */
const chosen = (name: string): Pick<Place, 'name'>[] => [{ name }, { name: name.replace(/[^/]*::/, '') }];

/** The ways by which the broker passes messages on: bindings, policies, dead letters, links, and operators' moves. */
export class Routes {
  readonly #scene: Scene;
  readonly #bindings = new Map<string, Site & { readonly queue: string; readonly topic: string }>();
  readonly #moves: (Site & { readonly from: string; readonly to: string })[] = [];

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  noteBindings(): void {
    for (const broker of this.#scene.brokers)
      for (const { host, name: queue, topic: topics } of this.#scene.queues(broker).after?.values() ?? [])
        for (const topic of topics?.split(',') ?? [])
          this.#bindings.set([broker, host, queue, topic].join(), { broker, host, queue, topic });
  }

  noteMove({ broker, host }: Site, from: string, to: string): void {
    this.#moves.push({ broker, host, from, to });
  }

  /** All places to which a message can get from these. */
  follow(starts: readonly Place[]): readonly Place[] {
    const reached = new Map<string, Place>();
    const links = linksOf(this.#scene);
    const visit = (place: Place): void => {
      const key = [place.broker, place.host, place.name, place.topic].join();
      if (reached.has(key)) return;
      reached.set(key, place);
      for (const next of this.#within(place)) visit({ broker: place.broker, host: place.host, ...next });
      for (const { link, ends } of links)
        for (const site of this.#across(link, ends, place)) visit({ ...site, name: place.name });
    };
    starts.forEach(visit);
    return [...reached.values()];
  }

  *#within(place: Place): Generator<Pick<Place, 'name' | 'topic'>> {
    const { broker, host, name } = place;
    const bare = name.replace(/^\/[^/]*\//, '');
    const policies = this.#scene.settingsSince(broker, 0).flatMap(({ destinations }) => entriesOf(destinations, host));
    yield { name: '/queue/ActiveMQ.DLQ' };
    if (!bare.startsWith('DLQ.DLQ.')) yield { name: `/queue/DLQ.${bare}` };
    for (const policy of policies) {
      if (policy['deadLetterQueue'] !== undefined) yield { name: policy['deadLetterQueue'] as string };
      if (listOf(policy, 'topics').some((topic) => matches(topic, name))) yield* chosen(policy['match'] as string);
    }
    for (const move of this.#moves) if (isSameSite(move, place) && move.from === name) yield* chosen(move.to);
    // `A::A` is the queue `A` for consumers behind a link.
    if (/^\/queue\/(.+)::\1$/.test(name)) yield* chosen(name);
    if (name.startsWith('/topic/')) yield { name: `/retained/${bare}`, topic: name };
    for (const { queue, topic, ...site } of this.#bindings.values()) {
      // `x-queue-name` takes messages from the queue of that name. Its readers need the permission for that queue.
      const isNamed = name.startsWith('/queue/') && queue.replace(/^\/dsub\/~+\./, '/queue/').startsWith(`${name}.`);
      if (isSameSite(site, place) && isNamed && queue.startsWith('/dsub/')) yield { name: queue, topic: name };
      if (!isSameSite(site, place) || !matches(topic, name)) continue;
      const collects = ({ match, glob, collectVirtualTopic }: Entry): boolean =>
        collectVirtualTopic === true && (glob === true || matches(match as string, queue));
      yield policies.some(collects) ? { name: queue } : { name: queue, topic: name };
    }
  }

  *#across(link: Entry, [here, there]: readonly [Site, Site], place: Place): Generator<Site> {
    const isReply = place.name.startsWith('/remote-temp-');
    const isIn = (key: string): boolean => listOf(link, key).some((pattern) => matches(pattern, place.name));
    const passes = isReply || ((listOf(link, 'include').length === 0 || isIn('include')) && !isIn('exclude'));
    const user = { user: linkUser, broker: there.broker };
    if (!passes || !isGranted(this.#scene, user, (rights) => rights.mayEnter(there.host), 0)) return;
    if (isSameSite(place, here)) yield there;
    if (isSameSite(place, there) && (isReply || link['duplex'] === true)) yield here;
  }
}

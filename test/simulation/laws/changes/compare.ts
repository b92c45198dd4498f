/** Compares a broker before and after an action with what the operator was told. */

import type { SettingsEffect } from '@lockstep/api';

import { shapeOf } from '../law-check.ts';
import type { Finding } from '../law-check.ts';
import { linkUser } from '../run.ts';
import type { Clients, Contents, Login } from './observer.ts';

export const rules = {
  messages: 'an action removes the messages that it has announced, and no others',
  position: 'an action leaves the messages that arrive after it has begun',
  force: 'without force, the removal of a virtual host deletes no confirmed message',
  connections: 'an action disconnects the clients that it has announced, with the reason',
  logins: 'an action announces whose next CONNECT it refuses or redirects',
  links: 'an action announces the links that it ends',
  metrics: 'an action announces who stops seeing metrics',
  hosts: 'only a virtual host that exists has queues',
} as const;

type Report = (finding: Finding) => void;

/** How many of a queue's messages an action removes, at least and at most. */
export type Announced = (queue: string) => readonly [min: number, max: number];

export function lossesOf({ losses }: SettingsEffect): Announced {
  return (queue) => {
    const own = losses.items.filter((loss) => loss.queue === queue);
    const sum = (some: typeof own): number => some.reduce((all, one) => all + one.destroyed + one.deadLettered, 0);
    return [sum(own.filter(({ isConditional }) => !isConditional)), sum(own)];
  };
}

/** `step`: the step of the action. `shape` describes the action. */
export function compareMessages(
  [before, after]: readonly [Contents, Contents],
  announced: Announced,
  { step, shape }: { readonly step: number; readonly shape: string },
  report: Report,
): void {
  for (const [name, old] of before.queues) {
    const now = after.queues.get(name);
    // The exception: a client that is disconnected takes its own queues along, and returns the messages that it holds.
    if (old.followsClients || old.consumers > (now?.consumers ?? 0)) continue;
    const taken = Math.max(0, (now?.taken ?? 0) - old.taken);
    const kept = [...old.positions].filter((position) => now?.positions.has(position)).length;
    // Dead letters can enter a queue and be displaced at once.
    const passed = Math.max(0, (now?.entered ?? 0) - old.entered - ((now?.positions.size ?? 0) - kept));
    const gone = old.positions.size - kept + passed;
    const [min, max] = announced(name);
    if (gone >= min && gone - taken <= max) continue;
    const detail = `${name} loses ${gone - taken} of ${old.positions.size} messages; announced: ${min} to ${max}`;
    const finding = { rule: rules.messages, shape: `${gone < min ? 'fewer' : 'more'} after ${shape}`, detail };
    report(gone < min ? finding : { ...finding, cause: { steps: [step], subject: name } });
  }
}

/** For a purge during which a message has arrived. */
export function comparePurged(pair: readonly [Contents, Contents], name: string, shape: string, report: Report): void {
  const [old, now] = pair.map(({ queues }) => queues.get(name));
  const purged = (now?.purged ?? 0) - old!.purged;
  if (purged > old!.positions.size)
    report({
      rule: rules.position,
      shape,
      detail: `${name} had ${old!.positions.size} messages, and ${purged} are purged`,
    });
}

export function compareHosts({ queues }: Contents, hosts: readonly unknown[], shape: string, report: Report): void {
  for (const [name, { host, positions }] of queues)
    if (host !== '/' && !hosts.includes(host))
      report({ rule: rules.hosts, shape, detail: `${name} has ${positions.size} messages` });
}

export function compareConnections(
  [before, after]: readonly [Clients, Clients],
  announced: number,
  shape: string,
  report: Report,
): void {
  // A SEND that has waited for a full queue since before the action reaches its own time limit.
  const closed = [...before.open.keys()].filter(
    (peer) => !after.open.has(peer) && !peer.received.at(-1)!.headers['message']?.includes('not taken within'),
  );
  const reasons = closed.map(({ received }) => received.at(-1)!.headers['message'] ?? 'no ERROR');
  if (closed.length !== announced || reasons.includes('no ERROR')) {
    const detail = `${closed.length} clients are disconnected; announced: ${announced}; ${reasons.join('; ')}`;
    const reason = shapeOf((reasons[0] ?? 'none').replace(/\S*\/\S*/g, 'D'));
    report({ rule: rules.connections, shape: `${shape}: ${reason}`, detail });
  }
  for (const [{ user, sent }, host] of after.open) {
    const sentHost = sent[0]!.headers['host'] ?? null;
    const fresh = after.logins.find((login) => login.user === user && login.sentHost === sentHost)?.host ?? host;
    const detail = `${user} with host:${sentHost} stays in ${host}, and a new connection enters ${fresh}`;
    if (fresh !== host) report({ rule: rules.connections, shape: 'a client stays in another host', detail });
  }
}

export function compareAccess(
  [before, after]: readonly [Clients, Clients],
  effect: SettingsEffect,
  shape: string,
  report: Report,
): void {
  const says = (kinds: RegExp, user: string | null, sentHost?: string | null): boolean =>
    effect.access.items.some(
      (one) => kinds.test(one.kind) && one.user === user && (sentHost === undefined || one.sentHost === sentHost),
    );
  for (const [i, old] of before.logins.entries()) {
    const now = after.logins[i]!;
    if (old.host === null) continue;
    const isAnnounced = says(/^(?:refused|redirected)$/, old.user, old.sentHost);
    // A host at its limit refuses the last client. Clients that the change redirects count towards it.
    if (now.refusal.includes('maxConnections') && (isAnnounced || says(/^full$/, null, old.host))) continue;
    if (isAnnounced === (now.host !== old.host)) continue;
    const detail = `${old.user} with host:${old.sentHost}: ${outcomeOf(old)}, and then ${outcomeOf(now)}`;
    report({ rule: rules.logins, shape: shapeOf(`${shape}: host:${old.sentHost} ${outcomeOf(now)}`), detail });
  }
  const endsLink = says(/^(?:link|refused|redirected)$/, linkUser) || says(/^link$/, null);
  if (before.isLinked && !after.isLinked && !endsLink && !says(/^full$/, null))
    report({ rule: rules.links, shape, detail: 'the link is down' });
  for (const [user, names] of before.metrics) {
    // The metrics of a link end with it.
    const isGone = (name: string): boolean => endsLink && name.startsWith('lockstep_link');
    const lost = [...names].filter((name) => !after.metrics.get(user)!.has(name) && !isGone(name));
    if (lost.length > 0 && !says(/^monitor$/, user))
      report({ rule: rules.metrics, shape, detail: `${user} loses ${lost.length} of ${names.size} metrics` });
  }
}

function outcomeOf({ host, refusal }: Login): string {
  return host === null ? refusal : `enters ${host}`;
}

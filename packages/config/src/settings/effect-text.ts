import type { AccessChange, PolicyChange, SettingsEffect } from '@lockstep/api';
import type { LossForecast, QueueLoss } from '@lockstep/core';
import { escapeControls } from '@lockstep/kernel';
import { formatList, formatQuantity } from '@lockstep/node';

type Counts = Pick<QueueLoss, 'destroyed' | 'deadLettered'>;

/** Example: `1 queue changes, 0 connected clients lose access, 490 messages are destroyed`. */
export function summarizeEffect(queues: number, clients: number, forecast: LossForecast): string {
  return [
    `${formatQuantity(queues, 'queue')} ${queues === 1 ? 'changes' : 'change'}`,
    `${formatQuantity(clients, 'connected client')} ${clients === 1 ? 'loses' : 'lose'} access`,
    ...formatCounts(forecast).map((text) => (forecast.isEstimate ? `about ${text}` : text)),
  ].join(', ');
}

export const examinedAccess =
  'checked: the open connections, with their subscriptions, up to 32 destinations that each has sent to, and the queues that exist; clients that are away or send elsewhere can lose access too';

function formatCounts({ destroyed, deadLettered }: Counts): readonly string[] {
  const dead = deadLettered === 1 ? 'becomes a dead letter' : 'become dead letters';
  return [
    ...(destroyed === 0 ? [] : [`${formatQuantity(destroyed, 'message')} ${destroyed === 1 ? 'is' : 'are'} destroyed`]),
    ...(deadLettered === 0 ? [] : [`${formatQuantity(deadLettered, 'message')} ${dead}`]),
  ];
}

const causes: Readonly<Record<QueueLoss['key'], string>> = {
  maxMessages: 'to meet maxMessages',
  maxBytes: 'to meet maxBytes',
  retain: 'to meet retain',
  retainFor: 'to meet retainFor',
  retainBytes: 'to meet retainBytes',
  deleteIdle: 'with the queue, which has been unused for longer than deleteIdle',
  'x-expires': 'with the queue, unless a consumer comes within its x-expires',
  expired: 'on expiry, and not kept as dead letters',
  maxDeliveries: 'if one more delivery fails (maxDeliveries)',
  links: 'because the new filters of the links stop their topics',
  virtualHosts: 'with its virtual host',
};

const laterCauses: Partial<typeof causes> = {
  deleteIdle: 'with the queue, unless a consumer comes within deleteIdle',
  retainFor: 'when retainFor has passed',
};

export function formatLoss(loss: QueueLoss): string {
  const { queue, key, present, isConditional } = loss;
  const cause = (isConditional ? laterCauses[key] : undefined) ?? causes[key];
  return `${queue} has ${formatQuantity(present, 'message')}: ${formatList(formatCounts(loss))} ${cause}`;
}

export function formatAccessChange({ kind, user, sentHost, link, count, reason }: Omit<AccessChange, 'text'>): string {
  const ofUser = user === null ? 'without a login' : `of user ${user}`;
  const who = `${link === null ? 'a client' : `link ${link}`} ${ofUser}${sentHost === null ? '' : ` with host:${sentHost}`}`;
  switch (kind) {
    case 'disconnected':
      return `${formatQuantity(count, 'client')} ${ofUser} ${count === 1 ? 'is' : 'are'} disconnected: ${reason}`;
    case 'link':
      return `link ${link}${user === null ? '' : ` ${ofUser}`} is disconnected: ${reason}`;
    case 'filter':
      return `link ${link} can lose messages at other brokers: ${reason}`;
    case 'refused':
      return `${who} is refused at its next CONNECT: ${reason}`;
    case 'redirected':
      return `${who} changes its host at its next CONNECT: ${reason}`;
    case 'monitor':
      return `the monitoring ${ofUser} loses data at ${reason}`;
    case 'full':
      return `virtual host ${sentHost} is full: ${reason}`;
  }
}

/** Names the queues of a change. */
export function formatQueues({ oldEntry, newEntry, count, queues }: Omit<PolicyChange, 'text'>): string {
  const more = count > queues.length ? [`${count - queues.length} more`] : [];
  const names = count === 0 ? 'no queue at present' : formatList([...queues, ...more]);
  const [old, fresh] = [oldEntry, newEntry].map((match) => (match === null ? 'the defaults' : `entry ${match}`));
  return `${names} (${old === fresh ? fresh : `${fresh} instead of ${old}`})`;
}

export function formatKey(change: Omit<PolicyChange['keys'][number], 'text'>, oldEntry: string): string {
  const notes = [
    ...(change.isNotInherited ? [`not inherited from ${oldEntry}: repeat the key to keep it`] : []),
    ...(change.key === 'timeToLive' ? ['for new messages only'] : []),
  ];
  return `${change.key}: ${change.old} → ${change.new}${notes.length === 0 ? '' : ` (${notes.join('; ')})`}`;
}

/** The lines below the summary. */
export function effectLines(
  effect: Pick<SettingsEffect, 'policies' | 'losses' | 'access' | 'examined' | 'sideEffects'>,
): readonly string[] {
  const { policies, losses, access, examined, sideEffects } = effect;
  const more = (list: { readonly items: readonly unknown[]; readonly count: number }, what: string) =>
    list.count === list.items.length ? [] : [`  and ${list.count - list.items.length} more ${what}`];
  return [
    ...policies.items.flatMap(({ text, keys }) => [`  ${text}`, ...keys.map((key) => `    ${key.text}`)]),
    ...more(policies, 'changes of policies'),
    ...losses.items.map(({ text }) => `  ${text}`),
    ...more(losses, 'losses'),
    ...access.items.map(({ text }) => `  ${text}`),
    ...more(access, 'effects on clients'),
    ...(examined === undefined ? [] : [`  ${examined}`]),
    ...(sideEffects.count === 0 ? [] : ['side effects:']),
    ...sideEffects.items.map(({ text }) => `  ${text}`),
    ...more(sideEffects, 'side effects'),
  ].map(escapeControls);
}

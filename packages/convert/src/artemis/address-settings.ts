import { isNamedQueue } from '@lockstep/kernel';

import type { Bean } from '../activemq/beans.ts';
import { parseSize } from '../activemq/convert-activemq.ts';
import { ALL_DESTINATIONS } from '../activemq/destinations.ts';
import { isPolicy } from '../converted-broker.ts';
import type { ConvertedBroker, ConvertedPolicy } from '../converted-broker.ts';
import { toFirstMatch } from '../patterns.ts';
import { formatKeys } from '../report.ts';
import type { Addresses, MatchedSetting } from './addresses.ts';

/** The elements that `translate` reads. */
const CONVERTED = [
  'match',
  'dead-letter-address',
  'expiry-address',
  'max-delivery-attempts',
  'redelivery-delay',
  'redelivery-delay-multiplier',
  'max-redelivery-delay',
  'expiry-delay',
  'max-expiry-delay',
  'address-full-policy',
  'max-size-bytes',
  'max-size-messages',
  'default-ring-size',
  'retroactive-message-count',
  'auto-create-queues',
  'auto-create-addresses',
];

/** Returns the value of an element, from the most specific setting that has it. */
type Values = (name: string) => string | undefined;

interface Translation {
  readonly policy: ConvertedPolicy;
  readonly differences: readonly string[];
}

function positive(text: string | undefined): number | undefined {
  return Number(text) > 0 ? Number(text) : undefined;
}

function translateDeadLetters(value: Values, addresses: Addresses): Translation {
  const [dead, expiry] = [value('dead-letter-address') || undefined, value('expiry-address') || undefined];
  const target = dead ?? expiry;
  if (target === undefined) return { policy: { deadLetter: 'none', expired: 'discard' }, differences: [] };
  const deadLetterQueue = addresses.queueAt(target);
  const policy = { deadLetterQueue, expired: expiry === undefined ? 'discard' : 'dead-letter' };
  if (expiry === undefined || expiry === dead) return { policy, differences: [] };
  const text = `Expired and undeliverable messages both go to ${deadLetterQueue}. \`dead-letter-reason\` tells them apart.`;
  return { policy, differences: [text] };
}

function translateLimits(value: Values): Translation {
  const ring = positive(value('default-ring-size'));
  if (ring !== undefined)
    return { policy: { maxMessages: ring, whenFull: 'drop-oldest', countUnacknowledged: false }, differences: [] };
  const limits = { maxBytes: parseSize(value('max-size-bytes')), maxMessages: positive(value('max-size-messages')) };
  const whenFull = value('address-full-policy') ?? 'PAGE';
  if (whenFull === 'PAGE' || (limits.maxBytes ?? limits.maxMessages) === undefined)
    return { policy: {}, differences: [] };
  const differences = ['The limits apply to each queue, not to the address, and count stored bytes.'];
  if (whenFull === 'DROP')
    differences.push('A full queue refuses a message with an ERROR, and does not drop it silently.');
  return { policy: { ...limits, whenFull: whenFull === 'BLOCK' ? 'wait' : 'reject' }, differences };
}

function translate(value: Values, addresses: Addresses, isQueue: boolean): Translation {
  const [deadLetters, limits] = [translateDeadLetters(value, addresses), translateLimits(value)];
  const redeliveryDelay = positive(value('redelivery-delay'));
  const factor = redeliveryDelay === undefined ? 1 : Number(value('redelivery-delay-multiplier') ?? 1);
  const [timeToLive, retain] = [positive(value('expiry-delay')), positive(value('retroactive-message-count'))];
  const policy = {
    maxDeliveries: Math.max(0, Number(value('max-delivery-attempts') ?? 10)),
    ...deadLetters.policy,
    redeliveryDelay,
    redeliveryBackoff: factor > 1 ? factor : undefined,
    redeliveryDelayMax: factor > 1 ? (positive(value('max-redelivery-delay')) ?? 10 * redeliveryDelay!) : undefined,
    timeToLive: timeToLive ?? positive(value('max-expiry-delay')),
    ...limits.policy,
    retain: isQueue ? undefined : retain,
  };
  const differences = [...deadLetters.differences, ...limits.differences];
  if (timeToLive !== undefined) differences.push('`timeToLive` also shortens the expiry that a sender has set.');
  if (retain !== undefined) differences.push('Subscribers ask for retained messages with `activemq.retroactive:true`.');
  if (isPolicy(policy)) return { policy, differences };
  const text = `Lockstep does not accept ${formatKeys(policy)}. Add an entry with other values.`;
  return { policy: { maxDeliveries: 0 }, differences: [text] };
}

/**
 * Converts the address settings. Returns their patterns, and a function that tells whether clients may create the
 * queues of a pattern.
 */
export function convertAddressSettings(
  core: Bean,
  addresses: Addresses,
  broker: ConvertedBroker,
): { readonly patterns: readonly string[]; readonly createsQueues: (pattern: string) => boolean } {
  const settings = addresses.settings(core, 'address-setting');
  const valuesOf = (pattern: string): Values => {
    const matching = addresses.matching(settings, pattern);
    return (name) => matching.find(({ bean }) => bean.attributes.has(name))?.bean.get(name);
  };
  const createsQueues = (pattern: string): boolean =>
    ['auto-create-queues', 'auto-create-addresses'].every((name) => valuesOf(pattern)(name) !== 'false');
  const report = ({ bean, patterns }: MatchedSetting): void => {
    const topic = patterns.at(-1);
    if (topic === undefined)
      return bean.reportAll(['todo', 'No pattern has the meaning of this match. Add entries to `destinations`.']);
    const { policy, differences } = translate(valuesOf(topic), addresses, isNamedQueue(topic));
    const creation = 'Every topic exists. Only `create` in `permissions` keeps clients from creating queues.';
    const all = [...differences, ...(createsQueues(topic) ? [] : [creation])];
    const text = `${formatKeys(policy)} in \`destinations\`, for ${patterns.join(', ')}.`;
    bean.report([all.length === 0 ? 'converted' : 'todo', [text, ...all].join(' ')], ...CONVERTED);
  };
  for (const setting of settings) report(setting);
  const patterns = [...settings.flatMap((one) => one.patterns), ...ALL_DESTINATIONS];
  broker.destinations = toFirstMatch(
    [...addresses.queues, ...patterns],
    (pattern) => translate(valuesOf(pattern), addresses, isNamedQueue(pattern)).policy,
  );
  return { patterns, createsQueues };
}

// The replies of ActiveMQ's statistics plugin: JMS map messages, as its STOMP connector writes them.
import { averageMessageBytes, countDispatched, nonPersistentAttributes, spaceUsage } from '@lockstep/core';
import { toActiveMqName } from '@lockstep/kernel';
import { escapeText } from '../../codec/index.ts';
import { envelopeOfVersion } from '../../codec/envelope.ts';
import type { DestinationFigures, NamedFigures, NewMessage, SpaceUsage } from '@lockstep/core';

/** A key with its Java type and value. */
export type MapEntry =
  | readonly [key: string, type: 'string', value: string]
  | readonly [key: string, type: 'long' | 'int' | 'double', value: number];

export type MapFormat = 'xml' | 'json';

/** Lockstep does not measure these. They are 0, because programs expect every key. */
const UNMEASURED: readonly MapEntry[] = [
  ['producerCount', 'long', 0],
  ['messagesCached', 'long', 0],
  ['averageEnqueueTime', 'double', 0],
  ['minEnqueueTime', 'double', 0],
  ['maxEnqueueTime', 'double', 0],
];

/** `bytesMax`: the limit of the destination; Infinity: none. */
export function destinationEntries(broker: string, figures: NamedFigures, bytesMax: number): readonly MapEntry[] {
  // Lockstep's client reads this key for `counts`. ActiveMQ lacks it, because its delayed messages are in no queue.
  const ofDelayed: readonly MapEntry[] = figures.delayed === 0 ? [] : [['delayedCount', 'long', figures.delayed]];
  return [
    ['destinationName', 'string', toActiveMqName(figures.name)],
    ...commonEntries(broker, figures),
    ...ofDelayed,
    ...usageEntries('memory', spaceUsage(figures.bytes, bytesMax)),
  ];
}

export function brokerEntries(broker: string, figures: DestinationFigures, store: SpaceUsage): readonly MapEntry[] {
  const places = ['openwire', 'stomp', 'ssl', 'stomp+ssl', 'vm', 'dataDirectory'];
  return [
    ...commonEntries(broker, figures),
    ...usageEntries('memory', spaceUsage(figures.bytes)),
    ...usageEntries('store', store),
    ...usageEntries('temp', spaceUsage()),
    ...places.map((key): MapEntry => [key, 'string', '']),
  ];
}

function commonEntries(broker: string, figures: DestinationFigures): readonly MapEntry[] {
  const { messages, unsettled } = figures;
  return [
    ['brokerName', 'string', broker],
    ['brokerId', 'string', broker],
    ['size', 'long', messages],
    ['enqueueCount', 'long', figures.entered],
    ['dequeueCount', 'long', figures.left],
    ['dispatchCount', 'long', countDispatched(figures)],
    ['expiredCount', 'long', figures.expired],
    ['inflightCount', 'long', unsettled],
    ['consumerCount', 'long', figures.consumers],
    ['averageMessageSize', 'long', averageMessageBytes(figures)],
    ...UNMEASURED,
  ];
}

function usageEntries(name: string, { bytes, bytesMax, percent }: SpaceUsage): readonly MapEntry[] {
  return [
    [`${name}Usage`, 'long', bytes],
    [`${name}Limit`, 'long', bytesMax],
    [`${name}PercentUsage`, 'int', percent],
  ];
}

export function mapMessage(entries: readonly MapEntry[], format: MapFormat, correlationId?: string): NewMessage {
  const correlation = correlationId === undefined ? '' : `correlation-id:${escapeText(correlationId, '1.2', false)}\n`;
  return {
    envelope: envelopeOfVersion('1.2', false),
    headerBlock: Buffer.from(`type:Advisory\ntransformation:jms-map-${format}\n${correlation}`),
    body: Buffer.from(format === 'xml' ? toXml(entries) : toJson(entries)),
    attributes: nonPersistentAttributes,
  };
}

function toXml(entries: readonly MapEntry[]): string {
  if (entries.length === 0) return '<map/>';
  const elements = entries.map(([key, type, value]) => {
    const text = type === 'string' ? escapeXml(value) : value.toFixed(type === 'double' ? 1 : 0);
    return `  <entry>\n    <string>${key}</string>\n    <${type}>${text}</${type}>\n  </entry>\n`;
  });
  return `<map>\n${elements.join('')}</map>`;
}

function escapeXml(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
}

/**
 * ActiveMQ derives its JSON from the XML, where two elements of the same name become an array. An entry with a text
 * value has two `<string>` elements, so it becomes `{ string: [key, value] }`.
 */
function toJson(entries: readonly MapEntry[]): string {
  const entry = entries.map(([key, type, value]) =>
    type === 'string' ? { string: [key, value] } : { string: key, [type]: value },
  );
  return JSON.stringify({ map: entry.length === 0 ? '' : { entry } });
}

import { defaultHost, hostOf, withoutTemporarySecrets, withPlainNames } from '@lockstep/kernel';
import { escapeText } from '../../codec/index.ts';
import type { Advisory, NewMessage } from '@lockstep/core';
import { envelopeOfVersion } from '../../codec/envelope.ts';

/** Advisory fields that ActiveMQ sends as message properties, with its spelling, so that selectors can use them. */
const HEADERS: Readonly<Record<string, string>> = {
  consumerCount: 'consumerCount',
  producerCount: 'producerCount',
  messageId: 'orignalMessageId',
  destination: 'orignalDestination',
  usageName: 'usageName',
  usageCount: 'usageCount',
  discardedCount: 'discardedCount',
};

/** Converts an advisory into a message with a JSON body. `broker`: id of the logical broker. */
export function advisoryMessage(advisory: Advisory, broker: string): NewMessage {
  const { kind, destination, details, timestampMs, master } = advisory;
  const host = destination === null ? (advisory.host ?? defaultHost) : hostOf(destination);
  const fields = Object.entries({ advisory: kind, ...(destination === null ? {} : { destination }), ...details });
  const body = Object.fromEntries(
    fields.map(([name, value]) => [
      name,
      typeof value === 'string' ? withPlainNames(host, withoutTemporarySecrets(value)) : value,
    ]),
  );
  const headers = [
    ['content-type', 'application/json'],
    ['type', 'Advisory'],
    ['originBrokerId', broker],
    ['originBrokerName', broker],
    ...Object.entries(body).flatMap(([field, value]) => {
      const name = Object.hasOwn(HEADERS, field) ? HEADERS[field] : undefined;
      return name === undefined ? [] : [[name, String(value)]];
    }),
  ];
  const lines = headers.map(
    ([name, value]) => `${escapeText(name!, '1.2', true)}:${escapeText(value!, '1.2', false)}\n`,
  );
  return {
    envelope: envelopeOfVersion('1.2', true),
    headerBlock: Buffer.from(lines.join('')),
    body: Buffer.from(JSON.stringify({ ...body, broker, master, timestamp: timestampMs })),
    attributes: null,
  };
}

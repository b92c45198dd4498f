import type { MasterMessage, NodeMessage } from '@lockstep/core';
import { NetworkReader } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';
import t from 'tap';

import { ChannelFrameWriter } from '../../src/channel/channel-frame-writer.ts';
import {
  readMasterMessage,
  readNodeMessage,
  writeMasterMessage,
  writeNodeMessage,
} from '../../src/channel/message-codec.ts';

const bytes = Uint8Array.of(7, 8);
const refusal = { code: 'store-full', message: 'f' } as const;
const request = { consumer: 1, destination: 'q', prefetchMessages: 2, prefetchBytes: 300, window: 4 };
const declaration = { kind: 'binding', queue: 'q', topic: 't', selector: 's', notFrom: 'n' } as const;
const attributes = {
  priority: 1,
  exclusive: true,
  maxDeliveries: 2,
  redeliveryDelayMs: null,
  redeliveryBackoff: 4,
  selector: 's',
  ackTimeoutMs: 5,
};
const attached = { ...request, declaration: null, attributes: null, held: [5] };
const group = { consumer: 1, destination: 'q', positions: [2, 3] };
const groups = [
  { ...group, outcome: 'return' },
  { ...group, outcome: 'delay', delayMs: 4 },
] as const;
const message = { envelope: 1, attributes: null, headerBlock: Uint8Array.of(6), body: bytes };
const published = { number: 2, stored: 3, destination: 't', timestampMs: 4, message };

/** Each message with its frame as earlier versions write it, without the length. */
const fromNode: readonly [NodeMessage, string][] = [
  [{ type: 'open', run: 'r' }, '020172'],
  [
    { type: 'attach', epoch: 1, attachedAt: 2, consumers: [attached], topics: [{ topic: 't', consumers: 3 }] },
    '0301020101017102ac0204000001050001017403',
  ],
  [{ type: 'propose', number: 1, lastCompleted: 2, commands: [bytes], sessions: [3] }, '040102010207080103'],
  [{ type: 'settle', number: 2, canWait: true, groups }, '05020102010171040202030101710504020203'],
  [
    { type: 'commit', number: 1, session: 2, sender: 's', lastCompleted: 3, commands: [bytes], groups: [] },
    '0601020173030102070800',
  ],
  [
    { type: 'subscribe', ...request, declaration, attributes },
    '0701017102ac02040101740173016e013ff0000000000000014000000000000000bff0000000000000401000000000000001734014000000000000',
  ],
  [{ type: 'subscribe', ...request, declaration: null, attributes: null, client: 9 }, '07010009017102ac02040000'],
  [
    { type: 'subscribe', ...request, declaration: null, attributes: null, client: 'worker' },
    '07010000017102ac02040000',
  ],
  [{ type: 'unsubscribe', consumer: 1 }, '0801'],
  [{ type: 'interest', topic: 't', consumers: 1 }, '09017401'],
  [{ type: 'publish', from: 1, sender: 's', ...published }, '0a01017302030174401000000000000001000106020708'],
  [{ type: 'undeliverable', consumer: 1, position: 2 as LogPosition, size: 3 }, '0b010203'],
  [{ type: 'release', consumer: 1, positions: [2] }, '0c010102'],
  [{ type: 'sync', number: 1 }, '0d01'],
  [
    { type: 'advisoryEvent', event: { kind: 'FULL', destination: 'q', details: { a: 1 } } },
    '10165b2246554c4c222c2271222c5b5b2261222c315d5d5d',
  ],
  [{ type: 'ownerConnected', consumer: 1 }, '1101'],
  [{ type: 'unbind', number: 1, queue: 'q' }, '14010171'],
  [{ type: 'confirmed', number: 1 }, '3d01'],
  [{ type: 'expedite' }, '3e'],
  [{ type: 'refusalsConfirmed', number: 1 }, '4001'],
  [{ type: 'refusedSession', session: 1 }, '4d01'],
  [{ type: 'receipted', session: 1, number: 2 }, '550102'],
  [{ type: 'withdraw', consumer: 1, positions: [2] }, '4e010102'],
  [{ type: 'drain', consumer: 1, held: [2] }, '5f010102'],
  [{ type: 'drainWorker', consumer: 1, held: [2] }, '6e010102'],
  [{ type: 'grant', pull: 1 }, '7e01'],
  [{ type: 'endGrant', pull: 1 }, '7f01'],
  [{ type: 'giveBack', consumer: 1, position: 2 }, '810102'],
  [{ type: 'keep', consumer: 1, positions: [2] }, '82010102'],
  [{ type: 'drainUnseen', consumer: 1, held: [2] }, '83010102'],
  [{ type: 'settledLate', consumer: 1 }, '7001'],
  [{ type: 'pressure', freezesWindows: true, refusesConsumers: false }, '7d0100'],
];
const fromMaster: readonly [MasterMessage, string][] = [
  [
    { type: 'attached', applied: 1, number: 2, windowBytes: 3, timeMs: 4, leaseExpired: true },
    '2001024008000000000000401000000000000001',
  ],
  [{ type: 'stale' }, '21'],
  [{ type: 'subscribed', consumer: 1, refusal }, '2201010166'],
  [{ type: 'unsubscribed', consumer: 1 }, '2301'],
  [{ type: 'interested', topic: 't' }, '240174'],
  [{ type: 'deliver', applied: 1, consumers: [2], positions: [3], sizes: [4], counts: [5] }, '25010102010301040105'],
  [{ type: 'publish', epoch: 1, ...published }, '260102030174401000000000000001000106020708'],
  [{ type: 'published', number: 1, refusal: null }, '270100'],
  [{ type: 'window', bytes: 1, reason: 'r' }, '283ff00000000000000172'],
  [{ type: 'synced', number: 1, applied: 2 }, '290102'],
  [{ type: 'advised', on: true }, '2c01'],
  [{ type: 'contested', consumer: 1 }, '2d01'],
  [{ type: 'revoked', consumer: 1, applied: 2 }, '6f0102'],
  [{ type: 'revokedSome', consumer: 1, applied: 2, positions: [3] }, '7101020103'],
  [{ type: 'grantEnded', pull: 1, applied: 2, isEmpty: true, reason: 'standby' }, '800102010103'],
  [{ type: 'unbound', number: 1, refusal }, '3201010166'],
  [{ type: 'time', timeMs: 1 }, '333ff0000000000000'],
  [{ type: 'confirm', number: 1, applied: 2 }, '3c0102'],
  [{ type: 'confirmRefusals', number: 1 }, '3f01'],
];

function written(write: (out: ChannelFrameWriter) => unknown): string {
  const out = new ChannelFrameWriter();
  write(out);
  return Buffer.concat(out.take()).subarray(4).toString('hex');
}

function frameOf(hex: string): NetworkReader {
  return new NetworkReader(Uint8Array.from(Buffer.from(hex, 'hex')));
}

t.test('messages have the bytes that nodes of earlier versions write and read', async (t) => {
  for (const [sent, hex] of fromNode)
    t.strictSame(
      [written((out) => writeNodeMessage(out, sent)), readNodeMessage(frameOf(hex))],
      [hex, sent],
      sent.type,
    );
  for (const [sent, hex] of fromMaster)
    t.strictSame(
      [written((out) => writeMasterMessage(out, sent)), readMasterMessage(frameOf(hex))],
      [hex, sent],
      sent.type,
    );
});

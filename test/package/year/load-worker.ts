/**
 * The application behind `Load`, which prints the events of its history. It consumes one queue at once, and the other one after a line
 * on standard input, which also stops its producers. It ends with its input.
 */
import { once } from 'node:events';
// oxlint-disable-next-line import/no-nodejs-modules -- the pace of a load
import { setTimeout as pause } from 'node:timers/promises';

import { connect } from '@lockstep/client';

import type { HistoryEvent, WithoutTime } from '../../history/history.ts';

const [uri = '', passcode = '', prefix = ''] = process.argv.slice(2);
// A local user, because some pages replace all users of the settings.
const client = await connect(uri, { login: 'root', passcode });
const stop = new AbortController();

function record(event: WithoutTime<HistoryEvent>): void {
  console.log(JSON.stringify(event));
}

async function produce(channel: string): Promise<void> {
  for (let number = 0; !stop.signal.aborted; number++) {
    const id = `${channel}-${number}`;
    record({ type: 'sent', id, channel, isUnique: true });
    await client.send(`${prefix}.${channel}`, id);
    record({ type: 'confirmed', id });
    await pause(200);
  }
}

async function consume(channel: string, mayReturn: boolean): Promise<void> {
  const subscription = await client.subscribe(`${prefix}.${channel}`);
  record({ type: 'subscribed', consumer: channel, channel });
  for await (const message of subscription) {
    const isMarked = message.headers.get('redelivered') === 'true';
    record({ type: 'delivered', id: message.text(), channel, consumer: channel, isMarked, mayReturn });
    // If the connection is lost, the message comes again.
    message.ack().catch(() => {});
  }
}

const producers = [produce('flow'), produce('backlog')];
void consume('flow', true);
await once(process.stdin, 'data');
stop.abort();
await Promise.all(producers);
// No fault follows, so a repetition here is a second copy.
void consume('backlog', false);
await once(process.stdin, 'end');
await client.close();

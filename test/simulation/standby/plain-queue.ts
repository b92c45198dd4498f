import { Buffer } from 'node:buffer';

import type { SimDevice, SimProcess } from '@lockstep/testkit';

import { InvariantViolation } from '../invariants.ts';
import { bodyText, SimClient } from '../sim-client.ts';
import type { TwoSites } from './two-sites.ts';

const destination = '/queue/plain';
const bodyOf = (number: number): string => `<${number}>${'x'.repeat(150)}</${number}>`;

/** Numbered messages to one queue, one at a time, whose bodies can be found in the bytes of a disk. */
export class PlainQueue {
  /** The messages below this number have their RECEIPT. */
  confirmed = 0;
  /** The number of messages of the last `drain` with `redelivered:true`. */
  marked = 0;
  readonly #sites: TwoSites;
  readonly #process: SimProcess;
  /** No message before the last `drain` had a higher id. */
  #highestId = 0;
  #newId = 0;

  constructor(sites: TwoSites) {
    this.#sites = sites;
    this.#process = sites.world.host('clients').start();
  }

  async send(count: number): Promise<void> {
    const sites = this.#sites;
    const end = this.confirmed + count;
    const next = (client: SimClient): void => {
      if (this.confirmed < end)
        client.send('SEND', Object.entries({ destination, receipt: 'r' }), bodyOf(this.confirmed));
    };
    const client = new SimClient('plain', this.#process, sites.addresses, {
      connected: next,
      frame: (open) => {
        this.confirmed++;
        next(open);
      },
      disconnected() {},
    });
    await sites.until('the receipts', () => this.confirmed === end);
    client.stop();
    this.#highestId = Math.max(...Array.from(sites.master!.broker.replica.messages(), ({ position }) => position));
  }

  /** Consumes all messages and a new one. Returns the numbers of the former. */
  async drain(): Promise<readonly number[]> {
    const sites = this.#sites;
    const numbers: number[] = [];
    this.#highestId = Math.max(this.#highestId, this.#newId);
    this.#newId = this.marked = 0;
    await sites.until('a master', () => sites.master !== null);
    const client = new SimClient('plain', this.#process, sites.addresses, {
      connected: (open) => {
        open.send('SEND', [['destination', destination]], 'new');
        open.send('SUBSCRIBE', Object.entries({ id: '0', destination }));
      },
      frame: (_client, frame) => {
        if (frame.header('redelivered') === 'true') this.marked++;
        if (bodyText(frame) === 'new') this.#newId = Number(frame.header('message-id'));
        else numbers.push(Number(/^<(\d+)>/.exec(bodyText(frame))![1]));
      },
      disconnected() {},
    });
    await sites.until('the new message', () => this.#newId > 0);
    await sites.pass(60);
    client.stop();
    const late = numbers.find((number, i) => number <= numbers[i - 1]!);
    if (late !== undefined) throw new InvariantViolation('messages stay in order, each once', `${late}`);
    return numbers;
  }

  /** The confirmed messages whose bodies some file has. */
  findIn(device: SimDevice): readonly number[] {
    const contents = device.files.map(({ path }) => Buffer.from(device.contentOf(path)).toString('latin1'));
    return this.findInText(contents.join('\n'));
  }

  findInText(text: string): readonly number[] {
    return Array.from({ length: this.confirmed }, (_, number) => number).filter((one) => text.includes(bodyOf(one)));
  }

  /** Damage beside a body may cost up to `neighbours` adjacent messages. */
  requireAll(owed: readonly number[], found: readonly number[], neighbours: number): void {
    const missing = owed.filter((number) => !found.includes(number));
    if (missing.length > 0 && missing.at(-1)! - missing[0]! >= neighbours)
      throw new InvariantViolation('no message that a disk has is lost', missing.join(', '));
  }

  /** Call it after `drain`. */
  requireNewIds(): void {
    if (this.#newId <= this.#highestId) throw new InvariantViolation('no message id is used twice', `${this.#newId}`);
  }
}

import { Transform } from 'node:stream';
import { callbackify } from 'node:util';

import { LinkProxy } from '../harness/link-proxy.ts';
import { until } from '../harness/until.ts';

/** The values of `TransactionInfo.operation`, which is the last byte of its frame. */
const operations = ['BEGIN', 'PREPARE', 'COMMIT_ONE_PHASE', 'COMMIT', 'ROLLBACK', 'RECOVER', 'FORGET', 'END'] as const;
const [transactionInfo, messageAck, textMessage] = [7, 22, 28];
/** Response, ExceptionResponse, DataResponse, DataArrayResponse and IntegerResponse. */
const responses = new Set([30, 31, 32, 33, 34]);
/** Offsets in a frame, which begins with its length. */
const [typeAt, commandIdAt, correlationIdAt] = [4, 5, 10];

type Command = (typeof operations)[number] | 'ACK' | 'SEND';

/** A command on its way to the broker, or the answer to it on its way back. */
export type Step = Command | `the answer to ${Command}`;

function commandOf(frame: Buffer): Command | null {
  if (frame[typeAt] === transactionInfo) return operations[frame.at(-1)!]!;
  if (frame[typeAt] === messageAck) return 'ACK';
  return frame[typeAt] === textMessage ? 'SEND' : null;
}

/** Passes each frame on when `inspect` has resolved. */
function frameFilter(inspect: (frame: Buffer) => Promise<void>): Transform {
  let rest = Buffer.alloc(0);
  const pass = async (chunk: Buffer, _encoding: string): Promise<void> => {
    rest = Buffer.concat([rest, chunk]);
    while (rest.length >= typeAt && rest.length >= typeAt + rest.readInt32BE(0)) {
      const frame = rest.subarray(0, typeAt + rest.readInt32BE(0));
      rest = rest.subarray(frame.length);
      await inspect(frame);
      filter.push(frame);
    }
  };
  const filter = new Transform({ transform: callbackify(pass) });
  return filter;
}

interface Trap {
  readonly step: Step;
  /** Is set when a frame is held, and lets it go on. */
  release: (() => void) | null;
}

/** Proxies that can stop a connection at a chosen step. They read only the loose encoding, which Lockstep always uses. */
export class OpenWireLine {
  #proxy!: LinkProxy;
  #trap: Trap | null = null;

  static async open(uris: readonly string[]): Promise<OpenWireLine> {
    const line = new OpenWireLine();
    const ports = uris.map((uri) => Number(new URL(uri).port));
    line.#proxy = await LinkProxy.open(ports, () => line.#filters());
    return line;
  }

  /** One for each URI that it was opened with. */
  get uris(): readonly string[] {
    return this.#proxy.ports.map((port) => `tcp://127.0.0.1:${port}`);
  }

  /** Holds the next frame of this step, and all frames behind it. Resolves with a function that lets them go on. */
  async holdAt(step: Step): Promise<() => void> {
    const trap: Trap = { step, release: null };
    this.#trap = trap;
    return until(step, () => trap.release);
  }

  /** Resets the present connections, and so loses the frames that are held. */
  cut(): void {
    this.#proxy.cut();
    this.#proxy.heal();
  }

  async close(): Promise<void> {
    await this.#proxy.close();
  }

  #filters(): Record<'near' | 'far', Transform> {
    const commands = new Map<number, Command>();
    const near = frameFilter(async (frame) => {
      const command = commandOf(frame);
      if (command === null) return;
      commands.set(frame.readInt32BE(commandIdAt), command);
      await this.#reach(command);
    });
    const far = frameFilter(async (frame) => {
      const command = responses.has(frame[typeAt]!) ? commands.get(frame.readInt32BE(correlationIdAt)) : undefined;
      if (command !== undefined) await this.#reach(`the answer to ${command}`);
    });
    return { near, far };
  }

  async #reach(step: Step): Promise<void> {
    const trap = this.#trap;
    if (trap?.step !== step) return;
    this.#trap = null;
    await new Promise<void>((resolve) => (trap.release = resolve));
  }
}

/**
 * Answers the lookups of host names that end in `.lockstep.test` with 127.0.0.1, so that no name server is asked. Nodes preload this
 * module (`node --import`), and their variables control it:
 *
 * - `IMITATED_LOOKUPS`: a file with `LookupFaults` as JSON, which is read for each lookup.
 * - `IMITATED_ADDRESS`: the loopback address from which the process connects to such names, as a machine of its own would.
 */
import dns from 'node:dns';
import { readFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { Socket } from 'node:net';
// oxlint-disable-next-line import/no-nodejs-modules -- imitates a slow name server
import { setTimeout as pause } from 'node:timers/promises';

/** By host name; `*` stands for all others. */
export type LookupFaults = Readonly<Record<string, { readonly delayMs?: number; readonly fails?: boolean }>>;

export const imitatedDomain = '.lockstep.test';

/** libuv runs this many lookups at once, and queues the others. */
const runningMax = 2;
const { IMITATED_LOOKUPS: faultsFile, IMITATED_ADDRESS: localAddress } = process.env;
const waiting: (() => void)[] = [];
let running = 0;

const isImitated = (host: unknown): host is string => typeof host === 'string' && host.endsWith(imitatedDomain);

function readFaults(): LookupFaults {
  try {
    return faultsFile === undefined ? {} : (JSON.parse(readFileSync(faultsFile, 'utf8')) as LookupFaults);
  } catch {
    // There is no file yet, or no descriptor left.
    return {};
  }
}

/** Resolves with whether the name was found. */
async function lookUp(host: string): Promise<boolean> {
  if (running < runningMax) running++;
  else await new Promise<void>((resolve) => waiting.push(resolve));
  const faults = readFaults();
  const { delayMs = 0, fails = false } = faults[host] ?? faults['*'] ?? {};
  await pause(delayMs);
  const next = waiting.shift();
  if (next === undefined) running--;
  else next();
  return !fails;
}

const { lookup } = dns;
dns.lookup = ((host: string, ...rest: unknown[]) => {
  if (!isImitated(host)) return Reflect.apply(lookup, dns, [host, ...rest]) as unknown;
  const answer = rest.at(-1) as (...result: unknown[]) => void;
  const wantsAll = (rest[0] as dns.LookupOptions).all === true;
  return void lookUp(host).then((isFound) => {
    if (!isFound) answer(Object.assign(new Error(`getaddrinfo EAI_AGAIN ${host}`), { code: 'EAI_AGAIN' }));
    else if (wantsAll) answer(null, [{ address: '127.0.0.1', family: 4 }]);
    else answer(null, '127.0.0.1', 4);
  });
}) as typeof lookup;
syncBuiltinESMExports();

if (localAddress !== undefined) {
  const { connect } = Socket.prototype;
  Socket.prototype.connect = function (this: Socket, ...args: unknown[]) {
    // `net.connect` passes its arguments as one array.
    const [options] = args.flat() as [{ host?: unknown; localAddress?: string }];
    if (isImitated(options.host)) options.localAddress = localAddress;
    return Reflect.apply(connect, this, args) as Socket;
  };
}

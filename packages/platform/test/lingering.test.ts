import { BlockedProducers, defaultPolicy, Replica } from '@lockstep/core';
import { connect } from 'node:net';
import type { Socket } from 'node:net';
import { InputBudget, silentLogger } from '@lockstep/kernel';
import type { BrokerPort, Request } from '@lockstep/core';
import type { Address, SessionId } from '@lockstep/kernel';
import { defaultFlowOptions, defaultStompLimits, StompConnection } from '@lockstep/stomp-server';
import t from 'tap';
import type { Test } from 'tap';

import { NodeClock } from '../src/node-clock.ts';
import { NodeNetwork } from '../src/node-network.ts';

/** A broker that records its requests: the tests expect only the end of the session. */
class EndedSessions implements BrokerPort {
  readonly isAccepting = true;
  readonly blockedReason = '';
  readonly hasQueueLimits = false;
  readonly appliedPosition = 0;
  readonly requests: Request[] = [];
  readonly isStarting = false;
  readonly releaseCopies = (): boolean => false;
  readonly checkMemory = (): null => null;
  readonly callWhenMemoryFree = (): void => {};
  readonly isStream = (): boolean => false;
  readonly scheduleDigestOf = (): null => null;
  readonly branches = new Replica().branches;
  readonly recordsBranchParts = false;
  readonly isAtMaster = false;
  readonly separateDurablesOf = (): readonly string[] => [];
  readonly findTemporary = (): undefined => undefined;
  attach(): void {}
  submit(request: Request): void {
    this.requests.push(request);
  }
  notifyOutputDrained(): void {}
  callWhenAccepting(): void {}
  sendStatusOf(): null {
    return null;
  }
  callWhenNotFull(): void {}
  policyOf(): typeof defaultPolicy {
    return defaultPolicy;
  }
  needsLiteralName(): boolean {
    return false;
  }

  durableChange(): 'new' {
    return 'new';
  }
}

async function listen(t: Test, broker: BrokerPort): Promise<Address> {
  const listener = await new NodeNetwork().listen({ host: '127.0.0.1', port: 0 }, (connection) => {
    new StompConnection(connection, broker, {
      session: 'a-1-1' as SessionId,
      secrets: { below: () => 0 },
      self: { broker: 'paris', server: 'lockstep/test', failover: () => '' },
      limits: defaultStompLimits,
      budget: new InputBudget(Infinity),
      // Long enough for the slowest machine.
      flow: { ...defaultFlowOptions, lingerMs: 600_000, lingerMsMax: 600_000 },
      producers: new BlockedProducers(new NodeClock(), silentLogger),
      clock: new NodeClock(),
      log: silentLogger,
      onClosed: () => {},
    });
  });
  t.teardown(async () => listener.close());
  return listener.address;
}

async function open(t: Test, { host, port }: Address): Promise<Socket> {
  const socket = connect({ host, port, allowHalfOpen: true });
  t.teardown(() => socket.destroy());
  await new Promise<void>((resolve, reject) => socket.once('connect', resolve).once('error', reject));
  return socket;
}

/** Returns everything up to the end of the connection, followed by the error code after a reset. */
async function readAll(socket: Socket): Promise<string> {
  let text = '';
  return new Promise((resolve) => {
    socket.on('data', (chunk: Buffer) => (text += chunk.toString()));
    socket.once('end', () => resolve(text));
    socket.once('error', (error: NodeJS.ErrnoException) => resolve(`${text} and then ${error.code}`));
    socket.resume();
  });
}

t.test('a client that continues to send before it reads gets the ERROR before any reset', async (t) => {
  const broker = new EndedSessions();
  const socket = await open(t, await listen(t, broker));
  socket.pause();
  const more = Buffer.alloc(256 * 1024, 'SEND\ndestination:/queue/a\n\nx\0');
  socket.write('CONNECT\naccept-version:1.2\nhost:h\n\n\0SEND\nno colon\nreceipt:r\n\n\0');
  // Far more than the two systems' buffers hold: it goes out only because the broker still reads.
  for (let sent = 0; sent < 32 * 1024 * 1024; sent += more.length) {
    await new Promise<void>((resolve, reject) => socket.write(more, (error) => (error ? reject(error) : resolve())));
  }
  const text = await readAll(socket);
  t.match(text, /^CONNECTED\n/);
  t.match(
    text,
    /\0\nERROR\nmessage:SEND\\c header line without a colon\\c no colon\n[^\0]*\0\n$/,
    'the ERROR is complete and the last frame',
  );
  t.same(
    broker.requests.map(({ type }) => type),
    ['endSession'],
    'the frames after the faulty one are ignored',
  );
});

t.test('the receipt of DISCONNECT arrives even if the client continues to send', async (t) => {
  const socket = await open(t, await listen(t, new EndedSessions()));
  socket.write('CONNECT\naccept-version:1.2\nhost:h\n\n\0DISCONNECT\nreceipt:bye\n\n\0');
  socket.write(Buffer.alloc(1024 * 1024, '\n'));
  t.match(await readAll(socket), /\0\nRECEIPT\nreceipt-id:bye\n\n\0\n$/);
});

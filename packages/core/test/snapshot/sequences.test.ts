import { encodeText, wholeHostName } from '@lockstep/kernel';
import t from 'tap';
import { ByteWriter } from '../../src/model/commands/byte-writer.ts';
import { DestinationNames } from '../../src/model/commands/destination-names.ts';
import { commandType } from '../../src/model/commands/format.ts';
import { writeBeginAccounts, writeForgetQueue } from '../../src/model/commands/queue-admin.ts';
import { hashChunks } from '../../src/snapshot/digest.ts';
import { StateSnapshotReader } from '../../src/snapshot/read.ts';
import { hostRemovedCommand, settingsCommand } from '../../src/state/settings-history.ts';
import { StateSnapshot } from '../../src/snapshot/write.ts';
import type { ReplicatedState } from '../../src/state/replicated-state.ts';
import { StateCommands } from '../../src/state/state-commands.ts';
import {
  enqueue,
  expireLease,
  mark,
  openSequence,
  refuse,
  settled,
  StateBench,
  sequenced,
} from '../support/sequence-commands.ts';

const queue = '/queue/q';

function restored(chunks: Iterable<Uint8Array>, positions: number[] = [], cut = 7): ReplicatedState {
  const reader = new StateSnapshotReader(new DestinationNames(), (position) => positions.push(position));
  for (const chunk of chunks) for (let at = 0; at < chunk.length; at += cut) reader.write(chunk.subarray(at, at + cut));
  return reader.finish();
}

/** Two sequences, one with an expired lease, with open transactions, marks, and messages that were or may have been delivered. */
function stateWithSequences(): StateBench {
  const bench = new StateBench();
  const a = bench.apply(openSequence('a', 'r1'));
  const b = bench.apply(openSequence('ü', 'r2'));
  for (const body of ['1', '2', '3']) bench.apply(enqueue(queue, body));
  bench.apply(mark(a, true, queue, '/queue/z'));
  bench.apply(expireLease(a));
  bench.apply(mark(a, true, '/queue/z', '/queue/y'));
  bench.apply(sequenced(commandType.transactionPart, a, 1, queue, 'part of a'));
  bench.apply(sequenced(commandType.transactionPart, b, 1, '/queue/r', 'part of b'));
  bench.apply(enqueue(queue, '4'));
  bench.apply(enqueue(queue, '5'));
  bench.apply(settled(b, 2, queue, 'ack', [99], 1));
  bench.apply(settled(b, 3, queue, 'return', [12]));
  return bench;
}

t.test('a snapshot contains proposal sequences with their marks and open transactions', async (t) => {
  const bench = stateWithSequences();
  const positions: number[] = [];
  const state = restored(new StateSnapshot(bench.state), positions);
  t.same(state.sequences, bench.state.sequences);
  t.match(state.sequences.get('a'), { epoch: 1, run: 'r1', number: 1, leaseExpiredAt: 7, parts: [{ position: 9 }] });
  t.same([...state.sequences.get('a')!.registrations], ['/queue/y', '/queue/z']);
  t.same(new Set(positions), bench.records.positions);
  t.equal(state.costs.all.storeBytes, bench.state.costs.all.storeBytes);
  t.equal(hashChunks(new StateSnapshot(state)), hashChunks(new StateSnapshot(bench.state)));
  const { list } = state.queues.get(queue)!;
  const delivered: [number, boolean][] = [];
  for (let from = 0; list.findFrom(from); from = list.position + 1) {
    delivered.push([list.position, state.queues.get(queue)!.foundWasDelivered]);
  }
  t.same(delivered, [
    [3, true],
    [4, true],
    [5, true],
    [11, false],
    [12, true],
  ]);
});

t.test('a snapshot does not change if sequences change while it is read', async (t) => {
  const bench = stateWithSequences();
  const before = hashChunks(new StateSnapshot(bench.state));
  const snapshot = new StateSnapshot(bench.state);
  bench.apply(settled(1, 2, queue, 'ack', [3], 1));
  bench.apply(mark(1, true, '/queue/more'));
  bench.apply(settled(2, 4, queue, 'return', [11]));
  t.equal(hashChunks(snapshot), before);
});

t.test('commands have the same effect on a restored state as on the original', async (t) => {
  const bench = stateWithSequences();
  const state = restored(new StateSnapshot(bench.state));
  const commands = [
    sequenced(commandType.enqueue, 2, 4, queue, 'x'),
    settled(1, 2, queue, 'ack', [3], 1),
    expireLease(1),
    openSequence('ü', 'r9'),
  ];
  const copy = new StateCommands(state, new DestinationNames());
  for (const command of commands) {
    const position = bench.apply(command);
    copy.apply(position as never, command, { retain: () => {}, release: () => {} });
    t.equal(hashChunks(new StateSnapshot(state)), hashChunks(new StateSnapshot(bench.state)));
  }
});

t.test('a snapshot contains the sessions with refused messages in order', async (t) => {
  const bench = new StateBench();
  const epoch = bench.apply(openSequence('a', 'r'));
  for (let number = 1; number <= 5000; number++) bench.apply(refuse(epoch, number, number, 9000 - number));
  bench.apply(refuse(epoch, 5001, 5001, 8000));
  const snapshot = new StateSnapshot(bench.state);
  const before = [...bench.state.sequences.get('a')!.refused];
  bench.apply(refuse(epoch, 5002, 5002, 1, 5000));
  const chunks = [...snapshot];
  t.ok(chunks.every(({ length }) => length <= 64 * 1024));
  const state = restored(chunks, [], 60_000);
  t.same([...state.sequences.get('a')!.refused], before);
  t.equal(before.length, 5000);
  t.same(before.at(-1), [8000, 5001]);
  t.not(hashChunks(new StateSnapshot(state)), hashChunks(new StateSnapshot(bench.state)));
});

t.test('a snapshot divides many marks into chunks of at most 64 KiB', async (t) => {
  const bench = new StateBench();
  const epoch = bench.apply(openSequence('a', 'r'));
  const queues = Array.from({ length: 5000 }, (_, i) => `/queue/${'n'.repeat(40)}${i}`);
  bench.apply(mark(epoch, true, ...queues));
  const chunks = [...new StateSnapshot(bench.state)];
  t.ok(chunks.length > 2);
  t.ok(chunks.every(({ length }) => length <= 64 * 1024));
  t.same(restored(chunks, [], 60_000).sequences.get('a')!.registrations, new Set(queues));
});

t.test('a snapshot contains the latest removal of each virtual host, from feature level 5 on', async (t) => {
  const bench = new StateBench();
  const apply = (write: (out: ByteWriter) => void): number => {
    const out = new ByteWriter(0);
    write(out);
    return bench.apply(out.view(0, out.length));
  };
  const remove = (host: string): number => apply((out) => writeForgetQueue(out, encodeText(wholeHostName(host))));
  remove('early');
  apply(writeBeginAccounts);
  const [, lab, shop] = ['shop', 'lab', 'shop'].map(remove);
  t.same([...restored(new StateSnapshot(bench.state)).hostRemovals], Object.entries({ lab, shop }));
});

t.test('a snapshot contains the hosts that a revision has removed, until their removal has ended', async (t) => {
  const bench = new StateBench();
  const revision = { revision: 1, atMs: 0, author: '', changes: '', document: '{}' };
  bench.apply(settingsCommand(revision, ['shop', 'lab']));
  bench.apply(settingsCommand(revision, ['of an outdated revision']));
  bench.apply(hostRemovedCommand('shop'));
  t.same(restored(new StateSnapshot(bench.state)).settings.removingHosts, ['lab']);
});

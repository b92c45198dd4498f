import t from 'tap';
import { ByteWriter } from '../../src/model/commands/byte-writer.ts';
import { DestinationNames } from '../../src/model/commands/destination-names.ts';
import { writeEnqueue, writeMastershipStart, writeSettlementGroup } from '../../src/model/commands/encoder.ts';
import { commandType, commandVersion } from '../../src/model/commands/format.ts';
import { hashChunks } from '../../src/snapshot/digest.ts';
import { StateSnapshot } from '../../src/snapshot/write.ts';
import { openSequence, StateBench, sequenced } from '../support/sequence-commands.ts';
import { newMessage } from '../support/test-bench.ts';

const queue = '/queue/q';
const names = new DestinationNames();

function command(write: (out: ByteWriter) => void): Uint8Array {
  const out = new ByteWriter(0);
  write(out);
  return out.view(0, out.length);
}

function part(body: string): Uint8Array {
  return command((out) =>
    writeEnqueue(out, commandType.transactionPart, names.bytesOf(queue), 1_000, newMessage(body)),
  );
}

function end(parts: number, settled: readonly number[]): Uint8Array {
  return command((out) => {
    out.byte(commandVersion);
    out.byte(commandType.transactionEnd);
    out.number(parts);
    writeSettlementGroup(out, names.bytesOf(queue), 0, settled, 0, settled.length);
  });
}

const open = command((out) => writeMastershipStart(out, 5, { idsMax: 0, ageMs: 0 }));

t.test('transactions in the logs of earlier versions take effect as before', async (t) => {
  const bench = new StateBench();
  bench.apply(part('1'));
  bench.apply(part('2'));
  t.same(bench.in(queue), []);
  bench.apply(end(2, []));
  t.same(bench.in(queue), ['1', '2']);
  bench.apply(part('3'));
  bench.apply(end(1, [2, 9]));
  t.same(bench.in(queue), ['1', '2'], 'the transaction is refused as a whole, and no message is marked');
  bench.apply(part('4'));
  bench.apply(end(1, [2]));
  t.same(bench.in(queue), ['1', '6']);
  t.same([...bench.records.positions], [1, 6]);
  t.same(bench.events, [], 'there are no events of sequences');
});

t.test('a new mastership drops only transaction parts without a sequence', async (t) => {
  const bench = new StateBench();
  const epoch = bench.apply(openSequence('a', 'r'));
  bench.apply(sequenced(commandType.transactionPart, epoch, 1, queue, 'of a sequence'));
  bench.apply(part('of none'));
  bench.apply(open);
  t.same([...bench.records.positions], [2]);
  t.equal(bench.state.transactions.unsequenced.length, 0);
  t.equal(bench.state.sequences.get('a')!.parts.length, 1);
  t.same(bench.state.mastershipStart, { position: 4, wallMs: 5 });
  t.not(hashChunks(new StateSnapshot(bench.state)), hashChunks(new StateSnapshot(new StateBench().state)));
});

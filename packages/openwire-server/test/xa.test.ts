import type { BranchStatus } from '@lockstep/core';
import t from 'tap';

import { transactionOperations } from '../src/codec/layouts.ts';
import { TranslationBench } from './bench.ts';
import { firstConsumer, jmsMessage } from './commands.ts';
import { ack, consuming } from './consuming.ts';
import type { Draft } from '../src/codec/layouts.ts';

const reconnected = { isFaultTolerant: true, isReconnect: true };

const atomikosFormat = Buffer.from('ATOM').readInt32BE();

function xidOf(id: number, formatId = 7): Draft<'XaTransactionId'> {
  return { kind: 'XaTransactionId', formatId, globalId: Buffer.of(id), branchQualifier: null };
}

function xa(name: keyof typeof transactionOperations, id = 1): Draft<'TransactionInfo'> {
  const head = { commandId: 5, responseRequired: name !== 'begin' };
  return { kind: 'TransactionInfo', ...head, transactionId: xidOf(id), operation: transactionOperations[name] };
}

function acks(ids: readonly Draft<'MessageId'>[], id = 1): Draft<'MessageAck'> {
  return { ...ack('standard', ids), transactionId: xidOf(id) };
}

const send = jmsMessage({ transactionId: xidOf(1) });

function steps(bench: TranslationBench): Promise<string[]> {
  return bench.frames('message-id', 'action', 'lockstep-branch');
}

/** `ok`, `vote N`, or the code of an XAException. */
function results(bench: TranslationBench): string[] {
  return bench.commands().map((command) => {
    if (command.kind === 'IntegerResponse') return `vote ${command.result}`;
    return 'exception' in command ? (/xaErrorCode:(-?\d+)$/.exec(command.exception!.message!)?.[1] ?? 'error') : 'ok';
  });
}

/** The broker confirms the latest frame, with that status of the branch. */
async function confirm(bench: TranslationBench, status: BranchStatus, id = 1): Promise<string[]> {
  await bench.frames();
  bench.branchStatuses.set(`7:0${id}:`, status);
  bench.answer();
  return results(bench);
}

/** A consumer whose first delivery is in the prepared branch 1. */
async function withPrepared(): Promise<{ bench: TranslationBench; ids: Draft<'MessageId'>[] }> {
  const bench = await consuming(10);
  const ids = bench.deliver(['1', '2']);
  bench.client(xa('begin'), acks(ids.slice(0, 1)), xa('end'), xa('prepare'));
  await confirm(bench, 'prepared');
  return { bench, ids };
}

t.test('a branch that is joined and resumed is one transaction', async (t) => {
  const bench = await consuming(10);
  const received = acks(bench.deliver(['1']));
  bench.client(xa('begin'), received, xa('end'), xa('begin'), send, received, xa('end'), xa('prepare'));
  t.same(await steps(bench), ['BEGIN', 'SEND', 'ACK 1', 'COMMIT prepare']);
  t.same(await confirm(bench, 'prepared'), ['ok', 'ok', 'vote 0']);
  bench.client(xa('begin', 2), xa('end', 2), xa('prepare', 2));
  t.same([await steps(bench), results(bench)], [[], ['ok', 'vote 3']]);
});

t.test("a decision is answered from the branch's status", async (t) => {
  const bench = await TranslationBench.loggedIn();
  const expected = [
    ['commitPrepared', 'committed', 'ok'],
    ['commitPrepared', 'unknown', '-4'],
    ['commitPrepared', 'rolledBackByOperator', '6'],
    ['rollback', 'rolledBack', 'ok'],
    ['rollback', 'committedByOperator', '7'],
    ['rollback', 'revived', '-7'],
    ['forget', 'prepared', '-6'],
  ] as const;
  for (const [operation, status, result] of expected) {
    bench.client(xa(operation));
    t.same(await confirm(bench, status), [result], `${operation} ${status}`);
  }
  bench.client(xa('begin', 2), xa('commitPrepared', 2));
  t.same(results(bench), ['-6']);
});

t.test('a replayed branch only asks what has become of it', async (t) => {
  for (const [status, result] of [
    ['prepared', 'vote 0'],
    ['committed', 'vote 0'],
    ['rolledBack', '100'],
    ['abandoned', '100'],
  ] as const) {
    const bench = await TranslationBench.loggedIn(reconnected);
    bench.client(xa('begin'), send, xa('end'), xa('prepare'));
    t.same(await steps(bench), ['BEGIN', 'SEND', 'ABORT', 'COMMIT abandon']);
    t.same(await confirm(bench, status), ['ok', result], status);
  }
});

t.test('a replayed branch that is finished late, or in one phase, is rolled back', async (t) => {
  for (const pauseMs of [0, 600]) {
    const bench = await TranslationBench.loggedIn(reconnected);
    bench.client(xa('begin'), send, xa('end'));
    await bench.pass(pauseMs);
    bench.client(xa('commit'));
    t.same(
      [await steps(bench), results(bench)],
      [
        ['BEGIN', 'SEND', 'ABORT'],
        ['ok', '100'],
      ],
    );
  }
});

t.test('a new branch right after a reconnect is prepared, and ends the replay', async (t) => {
  const bench = await TranslationBench.loggedIn(reconnected);
  bench.client(xa('begin'), send, xa('end'));
  t.same(results(bench), []);
  await bench.pass(300);
  bench.client(xa('prepare'));
  t.same([await steps(bench), results(bench)], [['BEGIN', 'SEND', 'COMMIT prepareOnce'], ['ok']]);
  bench.client(xa('begin', 2), xa('end', 2));
  t.same(results(bench), ['ok']);
});

t.test('a newer branch of Atomikos ends the replay if the client has waited for the answer to END', async (t) => {
  for (const [pauseMs, commandId, format, ends] of [
    [300, 6, atomikosFormat, true],
    [300, 4, atomikosFormat, false],
    [100, 6, atomikosFormat, false],
    [300, 6, 7, false],
  ] as const) {
    const bench = await TranslationBench.loggedIn(reconnected);
    const transactionId = xidOf(2, format);
    bench.client(xa('begin'), send, xa('end'));
    await bench.pass(pauseMs);
    bench.commands();
    bench.client({ ...xa('begin'), transactionId, commandId }, { ...xa('end'), transactionId });
    t.same(results(bench), ends ? ['ok'] : [], `command ${commandId} of ${format} after ${pauseMs} ms`);
  }
});

t.test('a replayed PREPARE does not make the next replayed branch pass for a new one', async (t) => {
  for (const format of [7, atomikosFormat]) {
    const bench = await consuming(10, reconnected);
    let commandId = 5;
    for (const id of [1, 2])
      for (const name of ['begin', 'end', 'prepare'] as const)
        bench.client({ ...xa(name), transactionId: xidOf(id, format), commandId: commandId++ });
    t.same([await steps(bench), results(bench)], [Array(2).fill('COMMIT abandon'), ['ok', 'ok']], `format ${format}`);
  }
});

t.test('a branch that may have lost its acknowledgement votes for rollback', async (t) => {
  const bench = await consuming(10, reconnected);
  bench.client(xa('begin'), { kind: 'KeepAliveInfo' }, xa('end'), xa('prepare'));
  t.same(await confirm(bench, 'abandoned'), ['ok', '100']);
  bench.client(xa('rollback'));
  t.same(results(bench), ['ok']);
});

t.test('the next branch leaves out the deliveries of earlier ones', async (t) => {
  for (const isCommitted of [false, true]) {
    const { bench, ids } = await withPrepared();
    if (isCommitted) bench.client(xa('commitPrepared'));
    if (isCommitted) await confirm(bench, 'committed');
    bench.client(xa('begin', 2), acks(ids, 2), xa('prepare', 2));
    t.same(await steps(bench), ['BEGIN', 'ACK 2', 'COMMIT prepare']);
  }
});

t.test('a copy is valid after the rollback of this connection, and stale after that of another', async (t) => {
  const own = await withPrepared();
  own.bench.client(xa('rollback'));
  await confirm(own.bench, 'rolledBack');
  own.bench.client(xa('begin', 2), acks(own.ids, 2), xa('prepare', 2));
  t.same(await steps(own.bench), ['BEGIN', 'ACK 1', 'ACK 2', 'COMMIT prepare']);
  const foreign = await withPrepared();
  foreign.bench.branchStatuses.set('7:01:', 'rolledBack');
  foreign.bench.client(xa('begin', 2), acks(foreign.ids, 2), xa('prepare', 2));
  t.same(results(foreign.bench), ['100', 'error']);
});

t.test('a consumer that is closed stays until its branch is prepared', async (t) => {
  const bench = await consuming(10);
  const ids = bench.deliver(['1']);
  const remove = {
    kind: 'RemoveInfo',
    objectId: firstConsumer,
    lastDeliveredSequence: ids[0]!.brokerSequence!,
  } as const;
  bench.client(xa('begin'), acks(ids), xa('end'), remove, xa('prepare'));
  t.same(await steps(bench), ['BEGIN', 'ACK 1', 'COMMIT prepare']);
  await confirm(bench, 'prepared');
  t.same(await steps(bench), ['UNSUBSCRIBE']);
});

t.test("only a delivery that comes back from an earlier connection ends a bean's new one", async (t) => {
  const bench = await consuming(10, { isFaultTolerant: true });
  const earlier = [{ kind: 'MessageId', brokerSequence: 3 } as const];
  bench.client(xa('begin'), acks(earlier), xa('commit'));
  t.same([await steps(bench), results(bench)], [[], ['100']]);
  bench.client(xa('begin', 2), acks(earlier, 2), xa('commit', 2));
  t.same(await steps(bench), ['UNSUBSCRIBE']);
});

t.test('a consumer that acknowledges nothing after a failed branch lets no branch commit, and is closed', async (t) => {
  const bench = await consuming(10, reconnected);
  const ids = bench.deliver(['1', '2']);
  bench.client({ kind: 'KeepAliveInfo' }, xa('begin', 2), xa('end', 2), xa('begin'), send, xa('end'), xa('prepare'));
  t.same(results(bench), ['ok', 'ok', '100']);
  await bench.pass(1100);
  t.same(
    bench.commands().map(({ kind }) => kind),
    ['ConsumerControl', 'ConnectionError'],
  );
  bench.client(xa('begin', 3), acks(ids, 3), xa('rollback', 3), xa('begin', 4), xa('prepare', 4));
  t.same(results(bench), ['ok', 'vote 3'], 'a consumer that has acknowledged is not suspect');
});

t.test('such a consumer is also closed if the next branch fails as one that may be replayed', async (t) => {
  const bench = await consuming(10, reconnected);
  bench.deliver(['1', '2']);
  bench.client(xa('begin', 2), xa('end', 2));
  await bench.pass(300);
  bench.client(xa('begin'), send, xa('end'));
  await bench.pass(300);
  bench.client(xa('prepare'));
  t.same(await confirm(bench, 'abandoned'), ['ok', 'ok', '100']);
  await bench.pass(1100);
  t.same(
    bench.commands().map(({ kind }) => kind),
    ['ConsumerControl', 'ConnectionError'],
  );
});

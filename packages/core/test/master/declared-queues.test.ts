import { assert, encodeText } from '@lockstep/kernel';
import t from 'tap';
import { commandType, commandVersion } from '../../src/model/commands/format.ts';
import type { MasterMessage } from '../../src/index.ts';
import { MasterBench, attachedConsumer } from '../support/master-bench.ts';
import type { TestNode } from '../support/master-bench.ts';

const queue = '/queue/n';

function answers(messages: ReadonlyMap<string, readonly MasterMessage[]>, node: string): string[] {
  return (messages.get(node) ?? []).flatMap((message) =>
    message.type === 'subscribed' ? [`${message.consumer} ${message.refusal?.code ?? 'taken'}`] : [],
  );
}

/** The node reports that the connection `o` has begun or ended. */
function reportOwner(node: TestNode, number: number, isConnected: boolean): void {
  const { sequenced, temporary } = commandType;
  const header = [commandVersion, sequenced, node.epoch, number, temporary, isConnected ? 1 : 0];
  const commands = [Uint8Array.of(...header, ...encodeText('o'))];
  const isAccepted = node.sendToMaster({ type: 'propose', number, lastCompleted: 0, commands, sessions: [1] });
  assert(isAccepted, 'the master must accept the proposal');
}

t.test('a SUBSCRIBE to an exclusive queue is refused only while the owner’s node is attached', async (t) => {
  let nowMs = 1000;
  const bench = new MasterBench({ wallMs: () => nowMs });
  const [a, b] = [bench.node('a'), bench.node('b')];
  reportOwner(a, 1, true);
  const declaration = { kind: 'exclusive', queue, owner: 'o', isAutoDelete: false } as const;
  a.sendToMaster({ type: 'subscribe', ...attachedConsumer(1, queue), declaration });
  t.same(answers(bench.rest(), 'a'), ['1 taken']);
  const pass = (): string[] => {
    nowMs += 10_000;
    bench.timers.run();
    return answers(bench.rest(), 'b');
  };
  b.subscribe(1, queue);
  t.same(answers(bench.rest(), 'b'), []);
  t.same(pass(), ['1 in-use']);
  bench.mastership.handleNodeDetached('a');
  b.subscribe(2, queue);
  t.same([pass(), pass()], [[], []], 'the client may be the owner, which has moved to another node');
  bench.mastership.expireLease('a', true);
  t.same(pass(), ['2 taken']);
  t.equal(bench.state.declarations.size, 0);
});

t.test('a client of a node that was away gets its exclusive queue again when the node is back', async (t) => {
  for (const hasLeft of [true, false]) {
    let nowMs = 1000;
    const bench = new MasterBench({ wallMs: () => nowMs });
    const [a, b] = [bench.node('a'), bench.node('b')];
    const pass = (ms: number): string[] => {
      nowMs += ms;
      bench.timers.run();
      return answers(bench.rest(), 'b');
    };
    reportOwner(a, 1, true);
    const declaration = { kind: 'exclusive', queue, owner: 'o', isAutoDelete: false } as const;
    const consumer = { ...attachedConsumer(1, queue), declaration };
    a.sendToMaster({ type: 'subscribe', ...consumer });
    t.same(answers(bench.rest(), 'a'), ['1 taken']);
    bench.mastership.handleNodeDetached('a');
    b.subscribe(1, queue);
    t.same([pass(1000), pass(20_000)], [[], []]);
    a.attach([consumer]);
    t.same([pass(0), pass(1000)], [[], []], 'the node may be about to report that the owner has left');
    if (hasLeft) {
      a.sendToMaster({ type: 'unsubscribe', consumer: 1 });
      reportOwner(a, 2, false);
    }
    t.same(pass(hasLeft ? 0 : 10_000), [hasLeft ? '1 taken' : '1 in-use']);
  }
});

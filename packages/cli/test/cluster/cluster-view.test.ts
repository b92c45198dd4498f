import t from 'tap';

import { ClusterView } from '../../src/cluster/cluster-view.ts';

function setup(): { readonly view: ClusterView; at(ms: number): void } {
  let now = 0;
  const view = new ClusterView(['a', 'b', 'c'], () => now);
  return { view, at: (ms) => void (now = ms) };
}

/** All nodes run, and `a` is the master. */
function running(): ReturnType<typeof setup> {
  const all = setup();
  all.view.recordRole('a', 'master', 'a');
  all.view.recordRole('b', 'slave', 'a');
  all.view.recordRole('c', 'slave', 'a');
  return all;
}

t.test('each change of a role is reported once', (t) => {
  const { view } = setup();
  t.equal(view.summary, 'a starting · b starting · c starting');
  t.equal(view.recordRole('b', 'candidate', null), 'b is looking for a master');
  t.equal(view.recordRole('b', 'candidate', 'b'), null, 'the description of the role is unchanged');
  t.equal(view.recordRole('b', 'master', 'b'), 'b is the master');
  t.equal(view.recordRole('b', 'master', 'b'), null);
  t.equal(view.recordRole('a', 'slave', 'b'), 'a is a slave of b');
  t.equal(view.recordRole('a', 'slave', 'c'), 'a is a slave of c');
  t.equal(view.master, 'b');
  t.equal(view.summary, 'a slave · b master · c starting');
  t.end();
});

t.test('a new master is reported with the time since the old one was killed', (t) => {
  const { view, at } = running();
  at(1000);
  t.equal(view.recordCondition('a', 'down', 'was killed (SIGKILL)'), 'a was killed (SIGKILL)');
  t.equal(view.master, null);
  at(1240);
  t.equal(view.recordRole('c', 'master', 'c'), 'c is the master, 0.24 s after a was killed (SIGKILL)');
  t.equal(view.summary, 'a down · b slave · c master');
  t.end();
});

t.test('a paused node is not the master, not even after it continues', (t) => {
  const { view } = running();
  view.recordCondition('a', 'paused', 'was paused');
  t.equal(view.recordRole('a', 'master', 'a'), null, 'the report was sent before the pause');
  t.equal(view.master, null);
  view.recordRole('b', 'master', 'b');
  view.recordCondition('a', 'running', 'goes on');
  t.equal(view.master, 'b');
  view.recordRole('a', 'master', 'a');
  view.recordRole('b', 'master', 'b');
  t.equal(view.node('a').role, 'master', 'the node does not know the new master yet');
  t.end();
});

t.test('the loss of the majority is reported with its effect', (t) => {
  const { view } = running();
  t.notMatch(view.recordCondition('b', 'down', 'was killed'), 'majority');
  t.equal(
    view.recordCondition('c', 'paused', 'was paused'),
    'c was paused: 1 of 3 nodes is left, which is not a majority; nothing is acknowledged until a node is revived',
  );
  t.notMatch(view.recordCondition('c', 'running', 'goes on'), 'majority');
  t.end();
});

t.test('a fail-over has a duration also if the master had lost contact before its end', (t) => {
  let nowMs = 0;
  const view = new ClusterView(['a', 'b', 'c'], () => nowMs);
  view.recordRole('a', 'master', 'a');
  view.recordRole('a', 'candidate', null);
  view.recordCondition('a', 'down', 'was ended by SIGKILL');
  nowMs = 250;
  t.equal(view.recordRole('b', 'master', 'b'), 'b is the master, 0.25 s after a was ended by SIGKILL');
  t.end();
});

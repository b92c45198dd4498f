import type { NodeId } from '@lockstep/kernel';
import t from 'tap';

import { isWitness } from '../../../src/driver/membership/founding-configuration.ts';
import type { Identity } from '../../../src/driver/storage-types.ts';
import { identityWithMembers } from '../../../src/driver/storage/identity-file.ts';
import { configurationOf } from '../../../src/node/index.ts';
import type { ConfigurationAt, RecoveredLog } from '../../../src/node/index.ts';

const ids = (names: string): NodeId[] => Array.from(names) as NodeId[];

/** The identity of `node` in a cluster that `members` founded. */
function identityOf(node: string, members: string, witnesses: string): Identity {
  return {
    formatVersion: 2,
    broker: 'b',
    node: node as NodeId,
    clusterId: 'x',
    incarnation: 'i',
    state: 'founded',
    members: ids(members),
    witnesses: ids(witnesses),
  };
}

function configurationAt(index: number, members: string, witnesses: string): ConfigurationAt {
  return { index, configuration: { ...configurationOf(ids(members)), witnesses: ids(witnesses) } };
}

/** A log that holds this configuration. */
function logOf(configuration: ConfigurationAt): RecoveredLog {
  const { index } = configuration;
  return {
    hardState: { term: 1, votedFor: null, standing: 'voter' },
    snapshotIndex: index,
    snapshotTerm: 1,
    firstIndex: index + 1,
    lastIndex: index,
    terms: [],
    configurations: [configuration],
  };
}

t.test('the identity adopts the members and witnesses of a committed configuration', (t) => {
  const identity = identityOf('a', 'abc', 'c');
  t.same(identityWithMembers(identity, configurationAt(7, 'abde', 'd')), {
    ...identity,
    members: ids('abde'),
    membersAt: 7,
    witnesses: ids('d'),
  });
  t.equal(identityWithMembers(identity, configurationAt(7, 'abc', 'c')), null, 'the identity is up to date');
  t.end();
});

t.test('a witness stays a witness when a configuration does not contain it', (t) => {
  for (const [what, identity] of [
    ['removed', identityOf('c', 'abc', 'c')],
    ['about to be added', identityOf('c', '', 'c')],
  ] as const) {
    const without = configurationAt(7, 'ab', '');
    const next = identityWithMembers(identity, without)!;
    t.same([next.members, next.witnesses], [ids('ab'), ids('c')], what);
    t.equal(
      isWitness({ node: 'c' as NodeId, witness: false }, { recovered: logOf(without), identity: next }),
      true,
      what,
    );
    t.equal(identityWithMembers(next, configurationAt(9, 'ab', '')), null, `${what}: the identity is up to date`);
  }
  t.end();
});

t.test('a configuration that contains a node determines whether it is a witness', (t) => {
  const named = configurationAt(7, 'abc', 'c');
  const next = identityWithMembers(identityOf('c', '', 'c'), named)!;
  t.same(next.witnesses, ids('c'), 'the witness is listed once');
  t.equal(isWitness({ node: 'c' as NodeId, witness: false }, { recovered: logOf(named), identity: next }), true);
  t.equal(
    isWitness(
      { node: 'b' as NodeId, witness: true },
      { recovered: logOf(named), identity: identityOf('b', 'abc', 'c') },
    ),
    false,
  );
  t.same(identityWithMembers(identityOf('b', 'abc', 'c'), configurationAt(7, 'ac', 'c'))!.witnesses, ids('c'));
  t.end();
});

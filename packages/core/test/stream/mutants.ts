import { StreamRules } from '../../src/index.ts';

const broken = (rules: Partial<StreamRules>): StreamRules => Object.assign(new StreamRules(), rules);

/** Bugs, one for each purpose of the rules. `from`: the first seed of the search, for bugs that show only under rare conditions. */
export const mutants: readonly { readonly name: string; readonly rules: StreamRules; readonly from: number }[] = [
  {
    name: 'an epoch is reused after a crash',
    from: 0,
    rules: broken({ epochOf: (open, _run, position) => open?.epoch ?? position }),
  },
  {
    name: 'a gap in the numbers is accepted',
    from: 0,
    rules: broken({
      acceptsNumber: (last, number) => number > last,
      resendFrom: (applied) => applied + 2,
    }),
  },
  {
    name: 'a node does not send all unapplied commands again',
    from: 0,
    rules: broken({ resendFrom: (applied) => applied + 2 }),
  },
  {
    name: 'an attachment omits messages whose settlements are in flight',
    from: 0,
    rules: broken({
      heldForAttach: (settling) => !settling,
    }),
  },
  {
    name: 'a new master dispatches before the nodes are attached',
    from: 0,
    rules: broken({ canDispatch: () => true }),
  },
  {
    name: 'a detached node loses its messages before its lease expires',
    from: 0,
    rules: broken({ isLeaseExpired: () => true }),
  },
  {
    name: 'a node keeps the messages that it reports after its lease has expired',
    from: 850,
    rules: broken({ acceptsHeld: () => true }),
  },
  {
    name: 'a late ACK is always ignored',
    from: 10,
    rules: broken({ acceptsLateSettlement: () => false }),
  },
  {
    name: 'a late ACK settles a message that another consumer has',
    from: 120,
    rules: broken({ acceptsLateSettlement: () => true }),
  },
  {
    name: 'later messages of a session are accepted after a refused one',
    from: 0,
    rules: broken({ refusesAfterRefusal: () => false }),
  },
];

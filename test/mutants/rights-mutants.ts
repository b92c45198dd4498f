import type { Mutant } from './mutant.ts';

const file = 'security/src/decide-access.ts';
const rules = 'security/src/permission-rules.ts';
const sendPlan = 'stomp-server/src/session/send/send-plan.ts';
const creditWatch = 'federation/src/demand/credit-watch.ts';

/** The generator is imported when it runs, after the edits apply. */
function trialWith(forms?: readonly string[]): NonNullable<Mutant['trial']> {
  return {
    of: forms === undefined ? 'the laws' : `the laws with ${forms.join()} names`,
    run: async (seed) =>
      (await (await import('../simulation/laws/run-law-seed.ts')).runLawSeed({ seed, forms })).violation,
  };
}

const trial = trialWith();

/** Bugs that break the law of rights. A new header or key changes all runs, and so their seeds. */
export const rightsMutants: readonly Mutant[] = [
  {
    name: 'a subscriber needs no rights',
    trial,
    edits: [{ file, from: "this.#needs('read', [name, ...sources])", to: 'null' }],
  },
  {
    name: 'a sender needs no rights',
    trial,
    edits: [
      { file, from: 'return this.#needs(action, address &&', to: 'return null && this.#needs(action, address &&' },
    ],
  },
  {
    name: 'A::Q reaches the subscribers of Q without the right to write to Q',
    trial: trialWith(['qualified']),
    edits: [{ file: sendPlan, from: "planUnqualified('write', destination)", to: '[]' }],
  },
  {
    name: 'A::Q needs no permission for A',
    trial,
    edits: [{ file: rules, from: '[destination, address]', to: '[destination]' }],
  },
  {
    name: 'A::A does not reach the consumers of /queue/A',
    trial,
    edits: [{ file: 'core/src/edge/queues/bare-subscriptions.ts', from: 'queues.has(own)', to: 'false' }],
  },
  {
    name: 'a writer makes an existing queue a stream',
    trial,
    edits: [
      {
        file: 'core/src/master/declarations/declared-queues.ts',
        from: "if (scope !== 'new') return scope === 'any';",
        to: "return scope !== 'none';",
      },
    ],
  },
  {
    name: "a writer declares a queue with another user's name",
    trial,
    edits: [{ file, from: 'this.#rules.belongsToOtherUser(who, name)', to: 'false' }],
  },
  {
    name: 'a subscriber declares a stream without create',
    trial,
    edits: [
      {
        file: 'stomp-server/src/session/subscribe/subscribe-plan.ts',
        from: 'stream === undefined ?',
        to: 'true ?',
      },
    ],
  },
  {
    name: "a named stream ignores its topic's limits",
    trial,
    edits: [
      {
        file: 'core/src/master/declarations/declared-queues.ts',
        from: '{ ...wanted, hasTopicLimits: true }',
        to: 'wanted',
      },
    ],
  },
  {
    name: 'a link closes the credit of other virtual hosts',
    trial,
    edits: [
      { file: creditWatch, from: 'host === ofKey && ', to: '' },
      { file: creditWatch, from: ' && hostOf(next.value) === host', to: '' },
      { file: 'node/src/links/host-transport.ts', from: 'this.#break(foreignName)', to: '' },
    ],
  },
  {
    name: 'a user of another virtual host enters the default one',
    trial,
    edits: [{ file: 'security/src/host-permissions.ts', from: 'this.virtualHosts.size === 0 ||', to: 'true ||' }],
  },
  {
    name: 'temporary names have no secret',
    trial,
    edits: [
      {
        file: 'stomp-server/src/session/names/temporary-destinations.ts',
        from: 'this.#owner, secret)',
        to: 'this.#owner)',
      },
    ],
  },
  {
    name: 'all users share the chosen names of temporary destinations',
    trial: trialWith(['named-temp-queue']),
    edits: [
      {
        file: 'stomp-server/src/session/names/chosen-names.ts',
        from: "this.#context.access.owner ?? ''",
        to: "''",
      },
    ],
  },
  {
    name: 'operatorsOnly admits every user',
    trial,
    edits: [
      {
        file: 'admin/src/login/admin-authenticator.ts',
        from: 'security.isOperator({ user, groups })',
        to: 'true',
      },
    ],
  },
];

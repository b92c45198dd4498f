import type { Mutant } from './mutant.ts';

const file = 'security/build/src/decide-access.js';
const rules = 'security/build/src/permission-rules.js';
const sendPlan = 'stomp-server/build/src/session/send/send-plan.js';
const creditWatch = 'core/build/src/master/links/demand/credit-watch.js';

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
    edits: [{ file: 'core/build/src/edge/queues/bare-subscriptions.js', from: 'queues.has(own)', to: 'false' }],
  },
  {
    name: 'a writer makes an existing queue a stream',
    trial,
    edits: [
      {
        file: 'core/build/src/master/declarations/declared-queues.js',
        from: "if (scope !== 'new')\n            return scope === 'any';",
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
        file: 'stomp-server/build/src/session/subscribe/subscribe-plan.js',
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
        file: 'core/build/src/master/declarations/declared-queues.js',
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
      { file: 'node/build/src/links/host-transport.js', from: 'this.#break(foreignName)', to: '' },
    ],
  },
  {
    name: 'a user of another virtual host enters the default one',
    trial,
    edits: [{ file: 'security/build/src/host-permissions.js', from: 'this.virtualHosts.size === 0 ||', to: 'true ||' }],
  },
  {
    name: 'temporary names have no secret',
    trial,
    edits: [
      {
        file: 'stomp-server/build/src/session/names/temporary-destinations.js',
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
        file: 'stomp-server/build/src/session/names/chosen-names.js',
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
        file: 'admin/build/src/login/admin-authenticator.js',
        from: 'security.isOperator({ user, groups })',
        to: 'true',
      },
    ],
  },
];

// @ts-check
/** This repository's own rules for oxlint (`jsPlugins` in `.oxlintrc.json`). */

/**
 * @typedef {object} SyntaxNode The fields of ESTree's nodes that the rules read.
 * @property {unknown} [value]
 * @property {{ pattern: string }} [regex]
 * @property {{ value: { cooked: string | null } }[]} [quasis]
 * @property {string} type
 * @property {string} [name]
 * @property {SyntaxNode} [callee]
 * @property {SyntaxNode} [object]
 * @property {SyntaxNode} [property]
 * @property {SyntaxNode[]} [arguments]
 * @property {(SyntaxNode | null)[]} [elements]
 * @property {SyntaxNode[]} [properties]
 * @property {SyntaxNode} [consequent]
 * @property {SyntaxNode} [alternate]
 * @property {SyntaxNode} [expression]
 * @property {SyntaxNode | null} [source]
 * @property {SyntaxNode} [id]
 * @property {SyntaxNode | null} [init]
 * @property {SyntaxNode} [left]
 * @property {SyntaxNode} [right]
 * @property {string} [operator]
 * @property {SyntaxNode} [parent]
 *
 * @typedef {{ report(problem: { node: SyntaxNode, message: string }): void }} RuleContext
 */

const kinds = '(?:remote-)?(?:temp-)?(?:queue|topic)|reply-queue|dsub|retained|forward|client|scheduled|exchange|amq';
const reservedLevels = String.raw`VirtualTopic\.|Consumer\.|DLQ\.|ActiveMQ\.(?:Advisory|DLQ|Scheduler)`;

/** A prefix, the start of a reserved name, or one of ActiveMQ's schemes; but not a folder in a path. */
const prefix = new RegExp(
  String.raw`(?<![\w.-])(?:/(?:${kinds})/|/(?:remote-)?temp-|(?:temp-)?(?:queue|topic)://)|\b(?:${reservedLevels})`,
);
/** Stands for `${…}` in the text of a template. */
const hole = '\u0000';
const prefixBeforeHole = new RegExp(`(?:${prefix.source})${hole}`);

/** In a regular expression, a kind may be one of several alternatives: `\/(?:queue|topic)\/`. */
const kindInExpression = new RegExp(String.raw`(?<![\w-])(?:${kinds})(?:\|[^)]*)?\)*:?\\/`);

/**
 * A sentence may give an example, such as "must be a queue, such as /queue/orders", and may begin with a form, such as
 * "/queue/NAME or /topic/NAME". Any other text with a prefix is a name, or a piece of one.
 * @param {string} text
 */
function spellsOutName(text) {
  const found = prefix.exec(text);
  if (found === null) return false;
  if (!/\S \S/.test(text) || prefixBeforeHole.test(text)) return true;
  return found.index === 0 && !text.startsWith('NAME', found[0].length);
}

/** @param {string} pattern */
function matchesName(pattern) {
  return kindInExpression.test(pattern) || prefix.test(pattern.replace(/\\([./])/g, '$1'));
}

const noDestinationLiterals = {
  /** @param {RuleContext} context */
  create(context) {
    const message =
      'Parse and build the names of destinations with the functions of @lockstep/kernel (packages/kernel/src/names).';
    return {
      /** @param {SyntaxNode} node */
      Literal(node) {
        const { regex, value } = node;
        if (regex === undefined ? typeof value === 'string' && spellsOutName(value) : matchesName(regex.pattern))
          context.report({ node, message });
      },
      /** @param {SyntaxNode} node */
      TemplateLiteral(node) {
        const text = (node.quasis ?? []).map(({ value }) => value.cooked ?? '').join(hole);
        if (spellsOutName(text)) context.report({ node, message });
      },
    };
  },
};

/** The assertions of tap that ignore everything which their pattern leaves out. */
const partialAssertions = new Set(['match', 'matchStrict', 'has', 'hasStrict', 'throws', 'rejects']);

/**
 * Yields the empty arrays and objects in a pattern.
 * @param {SyntaxNode | null | undefined} node
 * @returns {Generator<SyntaxNode>}
 */
function* emptyParts(node) {
  if (node === null || node === undefined) return;
  const parts = node.elements ?? node.properties;
  if (parts?.length === 0) yield node;
  const value = node.type === 'Property' ? /** @type {SyntaxNode} */ (node.value) : null;
  for (const part of parts ?? [value, node.consequent, node.alternate, node.expression]) yield* emptyParts(part);
}

const noEmptyPatterns = {
  /** @param {RuleContext} context */
  create(context) {
    const message = 'An empty pattern matches every array or object. Use t.same, or { length: 0 } inside a pattern.';
    return {
      /** @param {SyntaxNode} call */
      CallExpression({ callee, arguments: given }) {
        if (callee?.object?.type !== 'Identifier' || !partialAssertions.has(callee.property?.name ?? '')) return;
        for (const node of emptyParts(given?.[1])) context.report({ node, message });
      },
    };
  },
};

/**
 * `no-floating-promises` is not enough here. It accepts `void fc.assert(…)`, and a callback whose result is dropped, as in
 * `t.doesNotThrow(() => fc.assert(…))`.
 */
const awaitProperties = {
  /** @param {RuleContext} context */
  create(context) {
    const message = 'Write `await fc.assert(…)`. Otherwise the test goes on before the property has been checked.';
    return {
      /** @param {SyntaxNode} node */
      MemberExpression(node) {
        if (node.object?.name !== 'fc' || node.property?.name !== 'assert') return;
        const isAwaitedCall = node.parent?.callee === node && node.parent.parent?.type === 'AwaitExpression';
        if (!isAwaitedCall) context.report({ node, message });
      },
    };
  },
};

/**
 * Whether the expression is a number, as far as its syntax shows.
 * @param {SyntaxNode | null | undefined} node
 * @returns {boolean}
 */
function isNumeric(node) {
  if (node?.type === 'Literal') return typeof node.value === 'number';
  if (node?.type === 'UnaryExpression') return node.operator === '-';
  if (node?.type !== 'BinaryExpression') return node?.name === 'Infinity';
  if (node.operator === '+') return isNumeric(node.left) || isNumeric(node.right);
  return ['-', '*', '/', '%', '**', '<<', '|'].includes(node.operator ?? '');
}

const camelCaseNumbers = {
  /** @param {RuleContext} context */
  create(context) {
    const message = 'Name a numeric constant in camel case, with its unit or bound last, such as waitMsMax.';
    return {
      /** @param {SyntaxNode} node */
      VariableDeclarator(node) {
        if (/^[A-Z][A-Z\d_]+$/.test(node.id?.name ?? '') && isNumeric(node.init)) context.report({ node, message });
      },
    };
  },
};

/**
 * Returns a rule that reports imports and re-exports of certain modules.
 * @param {(name: string) => boolean} isForbidden
 * @param {string} message
 */
function forbidImports(isForbidden, message) {
  return {
    /** @param {RuleContext} context */
    create(context) {
      /** @param {SyntaxNode} node */
      const check = (node) => {
        const name = node.source?.value;
        if (typeof name === 'string' && isForbidden(name)) context.report({ node, message });
      };
      return {
        ImportDeclaration: check,
        ImportExpression: check,
        ExportNamedDeclaration: check,
        ExportAllDeclaration: check,
      };
    },
  };
}

/** The entry points that packages have besides their index. */
const shippedEntries = [
  'admin/server',
  'admin/types',
  'api/schemas',
  'client/connection',
  'client/sockets',
  'config/yaml',
  'platform/program',
  'raft-log/offline',
  'stomp-server/codec',
  'stomp-server/relay',
].map((entry) => `@lockstep/${entry}`);

/** Further entry points, which only tests and scripts may import. */
const testEntries = [
  'admin/testing',
  'cli/offline',
  'cli/testing',
  'client/testing',
  'core/trials',
  'platform/testing',
  'raft-log/trials',
  'test/chaos',
  'test/command-reference',
  'test/compatibility',
  'test/federation',
  'test/fuzz',
  'test/harness',
  'test/laws',
  'test/neighbours',
  'test/simulation',
].map((entry) => `@lockstep/${entry}`);

const testPackages = ['@lockstep/test', '@lockstep/testkit', 'tap'];

const packages =
  'kernel|testkit|core|client|stomp-server|openwire-server|raft-log|federation|api|node|platform|security|config|admin|server|convert|cli|broker|console';
const pathIntoPackage = new RegExp(String.raw`^(\.\./)+([a-z-]+/)*(${packages})/(src|test|build)/`);

const rules = {
  'await-properties': awaitProperties,
  'camel-case-numbers': camelCaseNumbers,
  'no-destination-literals': noDestinationLiterals,
  'no-empty-patterns': noEmptyPatterns,
  'no-deep-imports': forbidImports(
    (name) => /^@lockstep\/[^/]+\//.test(name) && !shippedEntries.includes(name) && !testEntries.includes(name),
    'Packages meet at their index, or at a subpath that their package.json exports and scripts/lint/plugin.js lists.',
  ),
  'no-package-files': forbidImports(
    (name) => pathIntoPackage.test(name),
    'Import the package by its name, not its files.',
  ),
  'no-test-imports': forbidImports(
    (name) => testPackages.includes(name) || testEntries.includes(name),
    'Shipped code must not import test packages.',
  ),
  'no-fast-check': forbidImports(
    (name) => name === 'fast-check',
    'Import { fc } from @lockstep/testkit, which gives every property the seed of the run.',
  ),
};

// oxlint-disable-next-line import/no-default-export -- oxlint loads a plugin's default export
export default { meta: { name: 'lockstep' }, rules };

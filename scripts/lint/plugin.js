// @ts-check
/**
 * This repository's own rules for oxlint (`jsPlugins` in `.oxlintrc.json`). Plain JavaScript, because lint runs before
 * anything is compiled.
 */

/**
 * @typedef {object} SyntaxNode The fields of ESTree's nodes that the rules read.
 * @property {unknown} [value]
 * @property {{ pattern: string }} [regex]
 * @property {{ value: { cooked: string | null } }[]} [quasis]
 *
 * @typedef {{ report(problem: { node: SyntaxNode, message: string }): void }} RuleContext
 */

const kinds = '(?:remote-)?(?:temp-)?(?:queue|topic)|reply-queue|dsub|retained|client|scheduled|exchange|amq';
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

// oxlint-disable-next-line import/no-default-export -- oxlint loads a plugin's default export
export default { meta: { name: 'lockstep' }, rules: { 'no-destination-literals': noDestinationLiterals } };

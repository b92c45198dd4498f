// A typed selector compares as JMS does. Subscriptions, the log, exports and links hold a selector as one text, so the
// text itself says that it is typed (ADR 0067):
//
//     TRUE OR "lockstep-typed" = 'price > 10'
//
// This is a valid selector for every earlier version, and matches all messages there. So an older broker at the other
// end of a link, or on the way, withholds nothing.
import type { Expression } from './expression.ts';

const marker = 'lockstep-typed';
const typedText = new RegExp(`^TRUE OR "${marker}" = '(.*)'$`, 's');

/** Returns the text that stands for this selector with the types of JMS. */
export function toTypedSelector(selector: string): string {
  return `TRUE OR "${marker}" = '${selector.replaceAll("'", "''")}'`;
}

/** Returns a selector for display: a typed one as its client has written it, with a remark. */
export function describeSelector(text: string): string {
  const quoted = typedText.exec(text)?.[1];
  return quoted === undefined ? text : `${quoted.replaceAll("''", "'")} (typed)`;
}

/**
 * Replaces the form of `toTypedSelector` by the result of `parse`, unless that is null. The broker adds conditions of
 * its own with AND, so the form can also be the first operand of such a chain. It counts nowhere else, which keeps the
 * cost of an evaluation bounded.
 */
export function expandTyped(expression: Expression, parse: (text: string) => Expression | null): Expression {
  if (expression.kind !== 'and' && expression.kind !== 'or') return expression;
  const [first, ...others] = expression.operands as [Expression, Expression, ...Expression[]];
  if (expression.kind === 'and') return { ...expression, operands: [expandTyped(first, parse), ...others] };
  const text = first.kind === 'literal' && first.value === true && others.length === 1 ? markedText(others[0]) : null;
  return (text === null ? null : parse(text)) ?? expression;
}

function markedText(expression: Expression): string | null {
  if (expression.kind !== 'comparison' || expression.operator !== '=') return null;
  const { left, right } = expression;
  const isMarked = left.kind === 'name' && left.name === marker && right.kind === 'literal';
  return isMarked && typeof right.value === 'string' ? right.value : null;
}

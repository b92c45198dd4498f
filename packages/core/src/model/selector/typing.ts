// Type checks by syntax alone (JMS 2.0 §3.8.1.1, comparison operators and following). Expressions that can never be
// true are refused.
import { readNumber } from './numbers.ts';
import { SelectorFailure, quoteSelectorPart } from './selector-error.ts';
import type { CompareOperator, Expression, ExpressionType } from './expression.ts';

const TYPE_NAMES: Readonly<Record<ExpressionType, string>> = {
  open: 'a name',
  string: 'a string',
  number: 'a number',
  truth: 'a condition',
};

/** @throws SelectorFailure for a string or a number, which is not a condition. */
export function requireCondition(expression: Expression): void {
  if (expression.type === 'truth' || expression.kind === 'name') return;
  throw new SelectorFailure(expression.at, `expected a condition, found ${TYPE_NAMES[expression.type]} alone`);
}

export function requireNumber(expression: Expression): void {
  if (expression.type === 'open' || expression.type === 'number') return;
  throw new SelectorFailure(expression.at, `expected a number, found ${TYPE_NAMES[expression.type]}`);
}

/** Strings and booleans have no order in selectors. Names are accepted, because the message's values may have one. */
export function requireOrdered(expression: Expression): void {
  if (expression.type === 'open' || expression.type === 'number') return;
  throw new SelectorFailure(
    expression.at,
    `expected a number, found ${TYPE_NAMES[expression.type]}, which only = and <> can compare`,
  );
}

export function requireComparable(text: string, operator: CompareOperator, left: Expression, right: Expression): void {
  refuseHyphens(text, left, right);
  refuseHyphens(text, right, left);
  if (operator !== '=' && operator !== '<>') {
    requireOrdered(left);
    requireOrdered(right);
    return;
  }
  const types = [left.type, right.type];
  if (types.includes('open')) return;
  if (types.includes('truth') && left.type !== right.type) {
    throw new SelectorFailure(right.at, `${TYPE_NAMES[right.type]} cannot be equal to ${TYPE_NAMES[left.type]}`);
  }
  if (left.type === 'number') requireNumeric(right);
  if (right.type === 'number') requireNumeric(left);
}

/** Checks the operand of LIKE. */
export function requireText(text: string, expression: Expression): void {
  if (expression.type === 'open' || expression.type === 'string') return;
  throw new SelectorFailure(
    expression.at,
    hyphenated(text, expression) ?? `LIKE asks about a string, found ${TYPE_NAMES[expression.type]}`,
  );
}

export function requireName(text: string, expression: Expression): void {
  if (expression.kind === 'name') return;
  throw new SelectorFailure(
    expression.at,
    hyphenated(text, expression) ?? `IS NULL needs a name, found ${TYPE_NAMES[expression.type]}`,
  );
}

/** Checks the operand of IN, whose items are compared as with `=`. */
export function requireListed(text: string, expression: Expression, items: readonly unknown[]): void {
  if (expression.type === 'truth')
    throw new SelectorFailure(expression.at, 'IN asks about a string, found a condition');
  if (expression.type !== 'number') return;
  const strange = items.find((item) => typeof item === 'string' && readNumber(item) === null);
  if (strange === undefined) return;
  throw new SelectorFailure(
    expression.at,
    hyphenated(text, expression) ?? `a number never equals a string that is not numeric`,
  );
}

function requireNumeric(expression: Expression): void {
  if (expression.kind !== 'literal' || typeof expression.value !== 'string') return;
  if (readNumber(expression.value) !== null) return;
  throw new SelectorFailure(
    expression.at,
    `the string '${quoteSelectorPart(expression.value)}' is never equal to a number`,
  );
}

/** Refuses `content-type = 'text/plain'`, in which the client means a header's name. */
function refuseHyphens(text: string, difference: Expression, other: Expression): void {
  if (other.kind !== 'literal' || typeof other.value !== 'string' || readNumber(other.value) !== null) return;
  const message = hyphenated(text, difference);
  if (message !== null) throw new SelectorFailure(difference.at, message);
}

function hyphenated(text: string, { kind, at }: Expression): string | null {
  if (kind !== 'arithmetic') return null;
  const [run = ''] = /^[\p{L}\p{N}_$.-]+/u.exec(text.slice(at, at + 200)) ?? [];
  if (!run.includes('-')) return null;
  const shown = quoteSelectorPart(run);
  return `${shown} is a subtraction; the header of that name is written "${shown}"`;
}

import { compileLike } from './like-pattern.ts';
import { calculate, negated, numberKey } from './numbers.ts';
import {
  booleanOf,
  castToTruth,
  compareValues,
  truthFalse,
  numberOf,
  negateTruth,
  ordered,
  truthTrue,
  truthOf,
  truthUnknown,
} from './values.ts';
import type { CompareOperator, Expression } from './expression.ts';
import type { SelectorNumber } from './numbers.ts';
import type { PropertySource, Truth, Value } from './values.ts';

export type Condition = (source: PropertySource) => Truth;
type Term = (source: PropertySource) => Value;

type Kind<K extends Expression['kind']> = Extract<Expression, { kind: K }>;

/**
 * Compiles an expression to functions of a message. Everything independent of the message is evaluated here, and the
 * functions allocate no objects.
 */
export function compileCondition(expression: Expression): Condition {
  switch (expression.kind) {
    case 'comparison':
      return compileComparison(expression);
    case 'between':
      return compileBetween(expression);
    case 'in':
      return compileIn(expression);
    case 'like':
      return compileLikeCondition(expression);
    case 'isNull':
      return compileIsNull(expression);
    case 'not': {
      const operand = compileCondition(expression.operand);
      return (source) => negateTruth(operand(source));
    }
    case 'and':
      return compileChain(expression, truthFalse, truthTrue);
    case 'or':
      return compileChain(expression, truthTrue, truthFalse);
    case 'name':
    case 'literal':
    case 'sign':
    case 'arithmetic':
    case 'concatenation': {
      const term = compileTerm(expression);
      return (source) => castToTruth(term(source));
    }
  }
}

/**
 * JMS 2.0 §3.8.1.2: one `decisive` operand determines the result, whatever is unknown; otherwise an unknown operand
 * makes it unknown.
 */
function compileChain({ operands }: Kind<'and' | 'or'>, decisive: Truth, otherwise: Truth): Condition {
  const conditions = operands.map(compileCondition);
  if (conditions.length === 2) {
    const [first, second] = conditions as [Condition, Condition];
    return (source) => {
      const left = first(source);
      if (left === decisive) return decisive;
      const right = second(source);
      return left === truthUnknown && right !== decisive ? truthUnknown : right;
    };
  }
  return (source) => {
    let result = otherwise;
    for (const condition of conditions) {
      const truth = condition(source);
      if (truth === decisive) return decisive;
      if (truth === truthUnknown) result = truthUnknown;
    }
    return result;
  };
}

function compileTerm(expression: Expression): Term {
  switch (expression.kind) {
    case 'literal': {
      const { value } = expression;
      return () => value;
    }
    case 'name': {
      const { name } = expression;
      return (source) => {
        const value = source.property(name);
        return typeof value === 'number' && !Number.isFinite(value) ? null : value;
      };
    }
    case 'sign':
      return compileSign(expression);
    case 'arithmetic':
      return compileArithmetic(expression);
    case 'concatenation':
      return compileConcatenation(expression);
    case 'comparison':
    case 'between':
    case 'in':
    case 'like':
    case 'isNull':
    case 'not':
    case 'and':
    case 'or': {
      const condition = compileCondition(expression);
      return (source) => {
        const truth = condition(source);
        return truth === truthUnknown ? null : truth === truthTrue;
      };
    }
  }
}

function compileSign({ negative, operand }: Kind<'sign'>): Term {
  const term = compileTerm(operand);
  return (source) => {
    const number = numberOf(term(source));
    return negative && number !== null ? negated(number) : number;
  };
}

/**
 * JMS 2.0 §3.8.1.2: arithmetic with an unknown value is unknown, and so is arithmetic with a value that is not a
 * number.
 */
function compileArithmetic({ operator, left, right }: Kind<'arithmetic'>): Term {
  const leftTerm = compileTerm(left);
  const rightTerm = compileTerm(right);
  return (source) => {
    const leftNumber = numberOf(leftTerm(source));
    if (leftNumber === null) return null;
    const rightNumber = numberOf(rightTerm(source));
    return rightNumber === null ? null : calculate(operator, leftNumber, rightNumber);
  };
}

/**
 * Maximum length of a joined text in UTF-16 code units; a longer one is unknown. Nested concatenations of one long
 * header would otherwise create megabytes of text.
 */
const joinedLengthMax = 64 * 1024;

function compileConcatenation({ left, right }: Kind<'concatenation'>): Term {
  const leftTerm = compileTerm(left);
  const rightTerm = compileTerm(right);
  return (source) => {
    const before = leftTerm(source);
    const behind = rightTerm(source);
    if (before === null || behind === null) return null;
    const joined = `${before}${behind}`;
    return joined.length > joinedLengthMax ? null : joined;
  };
}

const MIRRORED: Readonly<Record<CompareOperator, CompareOperator>> = {
  '=': '=',
  '<>': '<>',
  '<': '>',
  '<=': '>=',
  '>': '<',
  '>=': '<=',
};

function compileComparison({ operator, left, right }: Kind<'comparison'>): Condition {
  if (right.kind === 'literal') return compileAgainst(operator, left, right.value);
  if (left.kind === 'literal') return compileAgainst(MIRRORED[operator], right, left.value);
  const leftTerm = compileTerm(left);
  const rightTerm = compileTerm(right);
  return (source) => compareValues(operator, leftTerm(source), rightTerm(source));
}

/**
 * Comparison with a literal on the right. It is by far the most frequent one, so the usual types are checked first
 * (bench/selectors.ts).
 */
function compileAgainst(
  operator: CompareOperator,
  left: Expression,
  literal: string | boolean | SelectorNumber,
): Condition {
  const term = compileTerm(left);
  if (typeof literal === 'string' && (operator === '=' || operator === '<>')) {
    const wanted = truthOf(operator === '=');
    const otherwiseResult = negateTruth(wanted);
    return (source) => {
      const value = term(source);
      if (typeof value !== 'string') return compareValues(operator, value, literal);
      return value === literal ? wanted : otherwiseResult;
    };
  }
  return (source) => compareValues(operator, term(source), literal);
}

/** As in ActiveMQ, NOT BETWEEN means `< low OR > high`, so it is false for values that can't be compared. */
function compileBetween({ negative, operand, low, high }: Kind<'between'>): Condition {
  const term = compileTerm(operand);
  const lowTerm = compileTerm(low);
  const highTerm = compileTerm(high);
  const [below, above, decisive]: [CompareOperator, CompareOperator, Truth] = negative
    ? ['<', '>', truthTrue]
    : ['>=', '<=', truthFalse];
  return (source) => {
    const value = term(source);
    const first = ordered(below, value, lowTerm(source));
    if (first === decisive) return decisive;
    const second = ordered(above, value, highTerm(source));
    return first === truthUnknown && second !== decisive ? truthUnknown : second;
  };
}

/** Equivalent to `operand = item1 OR operand = item2 …`, at the cost of one look-up. */
function compileIn({ negative, operand, items }: Kind<'in'>): Condition {
  const term = compileTerm(operand);
  const strings = new Set<string>();
  /** `numbers` are matched by strings that contain one of them, `numeric` by numbers. */
  const numbers = new Set<SelectorNumber>();
  const numeric = new Set<SelectorNumber>();
  const booleans = new Set<boolean | null>();
  for (const item of items) {
    const number = numberOf(item);
    if (number !== null) numeric.add(numberKey(number));
    if (typeof item === 'string') {
      strings.add(item);
      booleans.add(booleanOf(item));
    } else numbers.add(numberKey(item));
  }
  const listedResult = truthOf(!negative);
  const otherwiseResult = truthOf(negative);
  return (source) => {
    const value = term(source);
    if (typeof value === 'string') {
      if (strings.has(value)) return listedResult;
      if (numbers.size === 0) return otherwiseResult;
      const number = numberOf(value);
      return number !== null && numbers.has(numberKey(number)) ? listedResult : otherwiseResult;
    }
    if (value === null) return truthUnknown;
    if (typeof value === 'boolean') return booleans.has(value) ? listedResult : otherwiseResult;
    return numeric.has(numberKey(value)) ? listedResult : otherwiseResult;
  };
}

function compileLikeCondition({ negative, operand, pattern, escape }: Kind<'like'>): Condition {
  const term = compileTerm(operand);
  const matches = compileLike(pattern, escape);
  const listedResult = truthOf(!negative);
  const otherwiseResult = truthOf(negative);
  return (source) => {
    const value = term(source);
    if (value === null) return truthUnknown;
    return typeof value === 'string' && matches(value) ? listedResult : otherwiseResult;
  };
}

function compileIsNull({ negative, operand }: Kind<'isNull'>): Condition {
  const term = compileTerm(operand);
  return (source) => truthOf((term(source) === null) !== negative);
}

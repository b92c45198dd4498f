import { compileLike } from './like-pattern.ts';
import { calculate, negated, numberKey } from './numbers.ts';
import {
  booleanOf,
  lenientConversions,
  strictConversions,
  truthFalse,
  negateTruth,
  truthTrue,
  truthOf,
  truthUnknown,
} from './values.ts';
import type { CompareOperator, Expression } from './expression.ts';
import type { SelectorNumber } from './numbers.ts';
import type { Conversions, PropertySource, Truth, Value } from './values.ts';

export type Condition = (source: PropertySource) => Truth;
type Term = (source: PropertySource) => Value;

/** `isTyped`: the expression is part of a typed selector. */
type Mode = Conversions & { readonly isTyped: boolean };

const untyped: Mode = { ...lenientConversions, isTyped: false };

type Kind<K extends Expression['kind']> = Extract<Expression, { kind: K }>;

/**
 * Compiles an expression to functions of a message. Everything independent of the message is evaluated here, and the
 * functions allocate no objects.
 */
export function compileCondition(expression: Expression, mode: Mode = untyped): Condition {
  switch (expression.kind) {
    case 'comparison':
      return compileComparison(expression, mode);
    case 'between':
      return compileBetween(expression, mode);
    case 'in':
      return compileIn(expression, mode);
    case 'like':
      return compileLikeCondition(expression, mode);
    case 'isNull':
      return compileIsNull(expression, mode);
    case 'typed':
      return compileCondition(expression.operand, {
        ...(expression.converts ? lenientConversions : strictConversions),
        isTyped: true,
      });
    case 'not': {
      const operand = compileCondition(expression.operand, mode);
      return (source) => negateTruth(operand(source));
    }
    case 'and':
      return compileChain(expression, truthFalse, truthTrue, mode);
    case 'or':
      return compileChain(expression, truthTrue, truthFalse, mode);
    case 'name':
    case 'literal':
    case 'sign':
    case 'arithmetic':
    case 'concatenation': {
      const term = compileTerm(expression, mode);
      return (source) => mode.castToTruth(term(source));
    }
  }
}

/**
 * JMS 2.0 §3.8.1.2: one `decisive` operand determines the result, whatever is unknown; otherwise an unknown operand
 * makes it unknown.
 */
function compileChain({ operands }: Kind<'and' | 'or'>, decisive: Truth, otherwise: Truth, mode: Mode): Condition {
  const conditions = operands.map((operand) => compileCondition(operand, mode));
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

function compileTerm(expression: Expression, mode: Mode): Term {
  switch (expression.kind) {
    case 'literal': {
      const { value } = expression;
      return () => value;
    }
    case 'name': {
      const { name } = expression;
      if (mode.isTyped) return (source) => source.property(name, true);
      return (source) => {
        const value = source.property(name);
        return typeof value === 'number' && !Number.isFinite(value) ? null : value;
      };
    }
    case 'sign':
      return compileSign(expression, mode);
    case 'arithmetic':
      return compileArithmetic(expression, mode);
    case 'concatenation':
      return compileConcatenation(expression, mode);
    case 'comparison':
    case 'between':
    case 'in':
    case 'like':
    case 'isNull':
    case 'typed':
    case 'not':
    case 'and':
    case 'or': {
      const condition = compileCondition(expression, mode);
      return (source) => {
        const truth = condition(source);
        return truth === truthUnknown ? null : truth === truthTrue;
      };
    }
  }
}

function compileSign({ negative, operand }: Kind<'sign'>, mode: Mode): Term {
  const term = compileTerm(operand, mode);
  return (source) => {
    const number = mode.numberOf(term(source));
    return negative && number !== null ? negated(number) : number;
  };
}

/**
 * JMS 2.0 §3.8.1.2: arithmetic with an unknown value is unknown, and so is arithmetic with a value that is not a
 * number.
 */
function compileArithmetic({ operator, left, right }: Kind<'arithmetic'>, mode: Mode): Term {
  const leftTerm = compileTerm(left, mode);
  const rightTerm = compileTerm(right, mode);
  return (source) => {
    const leftNumber = mode.numberOf(leftTerm(source));
    if (leftNumber === null) return null;
    const rightNumber = mode.numberOf(rightTerm(source));
    return rightNumber === null ? null : calculate(operator, leftNumber, rightNumber);
  };
}

/**
 * Maximum length of a joined text in UTF-16 code units; a longer one is unknown. Nested concatenations of one long
 * header would otherwise create megabytes of text.
 */
const joinedLengthMax = 64 * 1024;

function compileConcatenation({ left, right }: Kind<'concatenation'>, mode: Mode): Term {
  const leftTerm = compileTerm(left, mode);
  const rightTerm = compileTerm(right, mode);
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

function compileComparison({ operator, left, right }: Kind<'comparison'>, mode: Mode): Condition {
  if (right.kind === 'literal') return compileAgainst(operator, left, right.value, mode);
  if (left.kind === 'literal') return compileAgainst(MIRRORED[operator], right, left.value, mode);
  const leftTerm = compileTerm(left, mode);
  const rightTerm = compileTerm(right, mode);
  return (source) => mode.compare(operator, leftTerm(source), rightTerm(source));
}

/**
 * Comparison with a literal on the right. It is by far the most frequent one, so the usual types are checked first
 * (bench/selectors.ts).
 */
function compileAgainst(
  operator: CompareOperator,
  left: Expression,
  literal: string | boolean | SelectorNumber,
  mode: Mode,
): Condition {
  const term = compileTerm(left, mode);
  if (typeof literal === 'string' && (operator === '=' || operator === '<>')) {
    const wanted = truthOf(operator === '=');
    const otherwiseResult = negateTruth(wanted);
    return (source) => {
      const value = term(source);
      if (typeof value !== 'string') return mode.compare(operator, value, literal);
      return value === literal ? wanted : otherwiseResult;
    };
  }
  return (source) => mode.compare(operator, term(source), literal);
}

/** As in ActiveMQ, NOT BETWEEN means `< low OR > high`, so it is false for values that can't be compared. */
function compileBetween({ negative, operand, low, high }: Kind<'between'>, mode: Mode): Condition {
  const term = compileTerm(operand, mode);
  const lowTerm = compileTerm(low, mode);
  const highTerm = compileTerm(high, mode);
  const [below, above, decisive]: [CompareOperator, CompareOperator, Truth] = negative
    ? ['<', '>', truthTrue]
    : ['>=', '<=', truthFalse];
  return (source) => {
    const value = term(source);
    const first = mode.compare(below, value, lowTerm(source));
    if (first === decisive) return decisive;
    const second = mode.compare(above, value, highTerm(source));
    return first === truthUnknown && second !== decisive ? truthUnknown : second;
  };
}

/** Equivalent to `operand = item1 OR operand = item2 …`, at the cost of one look-up. */
function compileIn({ negative, operand, items }: Kind<'in'>, mode: Mode): Condition {
  const term = compileTerm(operand, mode);
  const strings = new Set<string>();
  /** `numbers` are matched by strings that contain one of them, `numeric` by numbers. */
  const numbers = new Set<SelectorNumber>();
  const numeric = new Set<SelectorNumber>();
  const booleans = new Set<boolean | null>();
  for (const item of items) {
    const number = mode.numberOf(item);
    if (number !== null) numeric.add(numberKey(number));
    if (typeof item === 'string') {
      strings.add(item);
      if (mode.parsesStrings) booleans.add(booleanOf(item));
    } else numbers.add(numberKey(item));
  }
  const listedResult = truthOf(!negative);
  const otherwiseResult = truthOf(negative);
  return (source) => {
    const value = term(source);
    if (typeof value === 'string') {
      if (strings.has(value)) return listedResult;
      if (numbers.size === 0) return otherwiseResult;
      const number = mode.numberOf(value);
      return number !== null && numbers.has(numberKey(number)) ? listedResult : otherwiseResult;
    }
    // As in ActiveMQ, a typed value that is not a string is neither in a list of strings nor outside it.
    if (value === null || (!mode.parsesStrings && numbers.size === 0)) return truthUnknown;
    if (typeof value === 'boolean') return booleans.has(value) ? listedResult : otherwiseResult;
    return numeric.has(numberKey(value)) ? listedResult : otherwiseResult;
  };
}

function compileLikeCondition({ negative, operand, pattern, escape }: Kind<'like'>, mode: Mode): Condition {
  const term = compileTerm(operand, mode);
  const matches = compileLike(pattern, escape);
  const listedResult = truthOf(!negative);
  const otherwiseResult = truthOf(negative);
  return (source) => {
    const value = term(source);
    if (value === null) return truthUnknown;
    return typeof value === 'string' && matches(value) ? listedResult : otherwiseResult;
  };
}

function compileIsNull({ negative, operand }: Kind<'isNull'>, mode: Mode): Condition {
  const term = compileTerm(operand, mode);
  return (source) => truthOf((term(source) === null) !== negative);
}

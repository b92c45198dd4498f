import { compileCondition } from './compile.ts';
import { SelectorParser } from './parser.ts';
import { SelectorFailure } from './selector-error.ts';
import { expandTyped } from './typed-selector.ts';
import { truthTrue } from './values.ts';
import type { Condition } from './compile.ts';
import type { Expression } from './expression.ts';
import type { SelectorError } from './selector-error.ts';
import type { PropertySource } from './values.ts';

/**
 * Maximum length of a selector in UTF-16 code units. Together with the limits for nesting and LIKE it bounds the cost
 * of an evaluation.
 */
export const selectorLengthMax: number = 32 * 1024;

/**
 * ActiveMQ's prefix that enables type conversions. They are enabled unless the selector is typed, as ActiveMQ does for STOMP clients.
 */
const CONVERT_PREFIX = 'convert_string_expressions:';

/** A property and its required text. */
export interface Equality {
  readonly name: string;
  readonly value: string;
  /** See `PropertySource.property`. */
  readonly isTyped?: true;
}

/** A parsed and compiled selector. It is immutable and may be shared by any number of consumers. */
export class Selector {
  /** The original text. */
  readonly text: string;
  /**
   * Names of all properties that the selector may read, without duplicates, in order of appearance. Others need not be
   * decoded.
   */
  readonly names: readonly string[];
  /**
   * A required value: messages without it never match, whatever the rest of the selector requires. Null: there is none.
   */
  readonly equality: Equality | null;
  readonly #condition: Condition | null;

  /** Use `parseSelector`. */
  constructor(text: string, names: readonly string[], equality: Equality | null, condition: Condition | null) {
    this.text = text;
    this.names = names;
    this.equality = equality;
    this.#condition = condition;
  }

  /** True if the selector is empty or contains only blanks. */
  get selectsAll(): boolean {
    return this.#condition === null;
  }

  /** True if the message matches; unknown counts as false. Throws only if `source` does. */
  matches(source: PropertySource): boolean {
    return this.#condition === null || this.#condition(source) === truthTrue;
  }
}

/**
 * Parses a message selector (JMS 2.0 §3.8.1; docs/reference/differences.md lists the differences from it and from
 * ActiveMQ). An empty or blank one matches all messages. Every text gives a result, in time linear in its length.
 */
export function parseSelector(text: string): Selector | SelectorError {
  if (text.length > selectorLengthMax) {
    return { message: `a selector has at most ${selectorLengthMax} characters`, at: selectorLengthMax };
  }
  try {
    const parsed = parseExpression(text);
    if (parsed === null) return new Selector(text, [], null, null);
    const expression = expandTyped(parsed, parseTyped);
    const names = new Set<string>();
    collectNames(expression, names);
    return new Selector(text, [...names], equalityIn(expression), compileCondition(expression));
  } catch (error) {
    if (error instanceof SelectorFailure) return { message: error.message, at: error.at };
    throw error;
  }
}

function parseExpression(text: string): Expression | null {
  return new SelectorParser(text, text.startsWith(CONVERT_PREFIX) ? CONVERT_PREFIX.length : 0).parse();
}

/** Null: the text is blank or invalid. The form around it then matches all messages, as in earlier versions. */
function parseTyped(text: string): Expression | null {
  try {
    const operand = parseExpression(text);
    if (operand === null) return null;
    const { at, depth } = operand;
    return { kind: 'typed', converts: text.startsWith(CONVERT_PREFIX), operand, at, type: 'truth', depth };
  } catch (error) {
    if (error instanceof SelectorFailure) return null;
    throw error;
  }
}

/** Finds `name = 'text'`, alone or as an operand of AND. */
function equalityIn(expression: Expression): Equality | null {
  if (expression.kind === 'typed') {
    const found = expression.converts ? null : equalityIn(expression.operand);
    return found && { ...found, isTyped: true };
  }
  if (expression.kind === 'and') {
    for (const operand of expression.operands) {
      const found = equalityIn(operand);
      if (found !== null) return found;
    }
    return null;
  }
  if (expression.kind !== 'comparison' || expression.operator !== '=') return null;
  const { left, right } = expression;
  return equalityOf(left, right) ?? equalityOf(right, left);
}

function equalityOf(name: Expression, literal: Expression): Equality | null {
  if (name.kind !== 'name' || literal.kind !== 'literal' || typeof literal.value !== 'string') return null;
  return { name: name.name, value: literal.value };
}

function collectNames(expression: Expression, names: Set<string>): void {
  if (expression.kind === 'name') names.add(expression.name);
  for (const operand of operandsOf(expression)) collectNames(operand, names);
}

function operandsOf(expression: Expression): readonly Expression[] {
  switch (expression.kind) {
    case 'literal':
    case 'name':
      return [];
    case 'sign':
    case 'typed':
    case 'not':
    case 'in':
    case 'like':
    case 'isNull':
      return [expression.operand];
    case 'between':
      return [expression.operand, expression.low, expression.high];
    case 'arithmetic':
    case 'concatenation':
    case 'comparison':
      return [expression.left, expression.right];
    case 'and':
    case 'or':
      return expression.operands;
  }
}

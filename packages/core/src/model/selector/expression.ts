import type { ArithmeticOperator, SelectorNumber } from './numbers.ts';

export type CompareOperator = '=' | '<>' | '<' | '<=' | '>' | '>=';

/**
 * The type of an expression's result, as far as the text determines it. `open`: a name, whose type depends on the
 * message.
 */
export type ExpressionType = 'open' | 'string' | 'number' | 'truth';

interface Placed {
  /** Offset of its start in the text, in UTF-16 code units. */
  readonly at: number;
  readonly type: ExpressionType;
  /** Nesting depth of the expression. It is limited, because each level of the evaluation uses the stack. */
  readonly depth: number;
}

export type Literal = Placed & { readonly kind: 'literal'; readonly value: string | boolean | SelectorNumber };
export type Name = Placed & { readonly kind: 'name'; readonly name: string };

/** A parsed selector. A chain of ANDs or ORs is one expression. */
export type Expression =
  | Literal
  | Name
  | (Placed & { readonly kind: 'sign'; readonly negative: boolean; readonly operand: Expression })
  | (Placed & {
      readonly kind: 'arithmetic';
      readonly operator: ArithmeticOperator;
      readonly left: Expression;
      readonly right: Expression;
    })
  | (Placed & { readonly kind: 'concatenation'; readonly left: Expression; readonly right: Expression })
  | (Placed & {
      readonly kind: 'comparison';
      readonly operator: CompareOperator;
      readonly left: Expression;
      readonly right: Expression;
    })
  | (Placed & {
      readonly kind: 'between';
      readonly negative: boolean;
      readonly operand: Expression;
      readonly low: Expression;
      readonly high: Expression;
    })
  | (Placed & {
      readonly kind: 'in';
      readonly negative: boolean;
      readonly operand: Expression;
      readonly items: readonly (string | SelectorNumber)[];
    })
  | (Placed & {
      readonly kind: 'like';
      readonly negative: boolean;
      readonly operand: Expression;
      readonly pattern: string;
      readonly escape: string | null;
    })
  | (Placed & { readonly kind: 'isNull'; readonly negative: boolean; readonly operand: Expression })
  /** A typed selector: see `typed-selector.ts`. `converts`: it has ActiveMQ's prefix that enables conversions. */
  | (Placed & { readonly kind: 'typed'; readonly converts: boolean; readonly operand: Expression })
  | (Placed & { readonly kind: 'not'; readonly operand: Expression })
  | (Placed & { readonly kind: 'and' | 'or'; readonly operands: readonly Expression[] });

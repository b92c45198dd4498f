import { deepStrictEqual, strictEqual } from 'node:assert';
import { fc } from '@lockstep/testkit';
import t from 'tap';
import { parseSelector, Selector } from '../../../src/model/selector/selector.ts';
import { condition, properties, style, textEquality } from '../../support/selector/arbitrary-selector.ts';
import { selects } from '../../support/selector/naive-selector.ts';
import { SelectorPrinter } from '../../support/selector/print-selector.ts';
import type { PropertySource } from '../../../src/model/selector/values.ts';
import type { NaiveCondition, Properties } from '../../support/selector/naive-selector.ts';

function sourceOf(values: Properties, asked = new Set<string>()): PropertySource {
  return {
    property: (name) => {
      asked.add(name);
      return values.get(name) ?? null;
    },
  };
}

function parse(text: string): Selector {
  const selector = parseSelector(text);
  if (!(selector instanceof Selector)) throw new Error(`${text}: ${selector.message} at ${selector.at}`);
  return selector;
}

t.test('a selector selects the same messages as a simple evaluator of its syntax tree', async () => {
  await fc.assert(
    fc.property(condition, style, fc.array(properties, { minLength: 1, maxLength: 5 }), (tree, written, messages) => {
      const selector = parse(new SelectorPrinter(written).condition(tree));
      for (const values of messages) {
        const expected = selects(tree, values);
        if (selector.matches(sourceOf(values)) !== expected) {
          throw new Error(`${selector.text} gives ${!expected} for ${JSON.stringify([...values])}`);
        }
        const { equality } = selector;
        const value = equality === null ? undefined : values.get(equality.name);
        // Only text properties must be equal: a number or a boolean can match by conversion.
        const isText = value === undefined || typeof value === 'string';
        if (expected && equality !== null && value !== equality.value && isText)
          throw new Error(`${selector.text} matches without ${equality.name} = ${equality.value}`);
      }
    }),
    { numRuns: 2000 },
  );
});

t.test('a selector’s equality is the text that it requires of a property', async () => {
  await fc.assert(
    fc.property(condition, style, properties, textEquality, (tree, written, others, { name, value }) => {
      const left: NaiveCondition = {
        kind: 'compare',
        operator: '=',
        left: { kind: 'name', name },
        right: { kind: 'string', text: value },
      };
      const write = (kind: 'and' | 'or'): Selector =>
        parse(new SelectorPrinter(written).condition({ kind, left, right: tree }));
      const [both, either] = [write('and'), write('or')];
      deepStrictEqual(both.equality, { name, value });
      strictEqual(either.equality, null);
      strictEqual(either.matches(sourceOf(new Map([...others, [name, value]]))), true, either.text);
      strictEqual(both.matches(sourceOf(new Map([...others, [name, `${value}x`]]))), false, both.text);
    }),
    { numRuns: 500 },
  );
});

t.test('a selector reads no properties but those in its list of names', async () => {
  await fc.assert(
    fc.property(condition, style, properties, (tree, written, values) => {
      const selector = parse(new SelectorPrinter(written).condition(tree));
      const asked = new Set<string>();
      selector.matches(sourceOf(values, asked));
      for (const name of asked) if (!selector.names.includes(name)) throw new Error(`${name} of ${selector.text}`);
      if (new Set(selector.names).size !== selector.names.length) throw new Error(`twice in ${selector.text}`);
    }),
  );
});

/**
 * Counts work instead of timing it, so that the result is the same on every machine. One unit is one access to a map or
 * set, one step of an iterator, or one element that a method of an array passes. Counting changes the built-in
 * prototypes, so it needs a process of its own.
 */

type Method = (this: never, ...args: never[]) => unknown;

let units = 0;

/** The work of this process since `startCounting`. */
export function workDone(): number {
  return units;
}

function count<Self>(
  prototype: object,
  names: readonly string[],
  unitsOf: (self: Self, result: unknown) => number,
): void {
  const methods = prototype as Record<string, Method>;
  for (const name of names) {
    const method = methods[name]!;
    methods[name] = function counted(this: never) {
      const result: unknown = Reflect.apply(method, this, arguments);
      units += unitsOf(this, result);
      return result;
    };
  }
}

export function startCounting(): void {
  const one = (): number => 1;
  const iterators = [new Map().keys(), new Set().keys(), [].keys()];
  for (const iterator of iterators) count(Object.getPrototypeOf(iterator) as object, ['next'], one);
  count(Map.prototype, ['get', 'set', 'has', 'delete'], one);
  count(Set.prototype, ['add', 'has', 'delete'], one);
  const array = Array.prototype;
  count<unknown[]>(
    array,
    ['map', 'filter', 'flatMap', 'reduce', 'sort', 'toSorted', 'includes'],
    ({ length }) => length,
  );
  count(array, ['slice', 'concat', 'flat'], (_self, result) => (result as unknown[]).length);
  count<unknown[]>(array, ['indexOf', 'findIndex'], ({ length }, at) => (at === -1 ? length : (at as number)));
}

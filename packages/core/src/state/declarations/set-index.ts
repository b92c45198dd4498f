// An index that has several values for a name, and no empty sets.

export function addTo<T>(index: Map<string, Set<T>>, name: string, value: T): void {
  index.set(name, (index.get(name) ?? new Set<T>()).add(value));
}

export function deleteFrom<T>(index: Map<string, Set<T>>, name: string, value: T): void {
  const values = index.get(name);
  if (values?.delete(value) === true && values.size === 0) index.delete(name);
}

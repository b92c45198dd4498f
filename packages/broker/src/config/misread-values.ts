import type { ConfigPath, ConfigProblem } from './config-error.ts';
import { getIn } from './sources.ts';
import type { MergedSources } from './sources.ts';
import type { YamlFile } from './yaml-file.ts';

const THOUSANDS = /^\d{1,3}(?:[.,'_ ]\d{3})+(?!\d)/;

/**
 * Finds unquoted text that YAML parses as a number and that would change: `01` to `1`, `1.10` to `1.1`. `values`:
 * parsed by the schema.
 */
export function misreadNumbers(file: YamlFile, merged: MergedSources, values: unknown): readonly ConfigProblem[] {
  return file.scalars.flatMap(({ path, isKey, value, text }): ConfigProblem[] => {
    if (typeof value !== 'number' || String(value) === text || !merged.fromFile(path)) return [];
    const where = merged.origin(path);
    const problem = { where, key: path.join('.'), given: text };
    if (isKey || typeof getIn(values, path) === 'string') {
      return [{ ...problem, allowed: `must be written "${text}": without quotes, YAML reads the number ${value}` }];
    }
    return THOUSANDS.test(text) ? [{ ...problem, allowed: separatorsHint }] : [];
  });
}

const separatorsHint = 'must be written without thousands separators, for example 500000';

/** Returns a hint for the error message if the value would be valid in another notation; otherwise an empty text. */
export function spellingHint(file: YamlFile | null, path: ConfigPath, given: unknown, wantsText: boolean): string {
  if (wantsText && (typeof given === 'number' || typeof given === 'boolean')) return '; put it in quotes';
  if (typeof given !== 'string' && typeof given !== 'number') return '';
  const key = path.join('.');
  const typed = file?.scalars.find((scalar) => !scalar.isKey && scalar.path.join('.') === key);
  return THOUSANDS.test(typed?.value === given ? typed.text : String(given)) ? `; it ${separatorsHint}` : '';
}

import { isAlias, isCollection, isMap, isNode, isScalar, LineCounter, parseDocument, visit } from 'yaml';
import type { Document, YAMLParseError } from 'yaml';

import { ConfigError } from './config-error.ts';
import type { ConfigPath, ConfigProblem } from './config-error.ts';
import { oddBlank } from './odd-characters.ts';
import { writtenScalars } from './written-scalars.ts';
import type { WrittenScalar } from './written-scalars.ts';

/** A configuration file: valid YAML with a map at the top level. */
export interface YamlFile {
  readonly name: string;
  readonly values: Readonly<Record<string, unknown>>;
  /** Returns `NAME:LINE:COLUMN` of the path or of its nearest existing parent, or else the name of the file. */
  locate(path: ConfigPath): string;
  /** All keys and values as they are written in the file. */
  readonly scalars: readonly WrittenScalar[];
  /**
   * The first character that looks like a blank but is not one; null: there is none. If the file has errors, this
   * character is reported as their probable cause.
   */
  readonly oddBlank: ConfigProblem | null;
}

/** @throws ConfigError with the position of each mistake */
export function parseYamlFile(name: string, typed: string): YamlFile {
  // A single CR also ends a line (YAML 1.2, 5.4), but the parser does not support it.
  const text = typed.replace(/\r\n?/g, '\n');
  const lines = new LineCounter();
  const document = parseDocument(text, { lineCounter: lines, prettyErrors: false, logLevel: 'error' });
  const placeOf = (offset: number): string => {
    const { line, col } = lines.linePos(offset);
    return `${name}:${line}:${col}`;
  };
  const odd = oddBlank(text, placeOf);
  if (document.errors.length > 0 && odd !== null) throw new ConfigError([odd]);
  if (document.errors.length > 0) {
    throw new ConfigError(
      // Later errors are consequences of the first one.
      document.errors.slice(0, 1).map((error) => ({
        where: placeOf(error.pos[0]),
        key: '',
        given: null,
        allowed: `not valid YAML: ${withoutSource(error)}`,
      })),
    );
  }
  refuseUnknownAliases(document, placeOf);
  refuseCollectionKeys(document, placeOf);
  const values = valuesOf(document, placeOf(0));
  if (typeof values !== 'object' || Array.isArray(values)) {
    const allowed = 'must be a map of keys, such as `node: a`';
    throw new ConfigError([odd ?? { where: placeOf(0), key: '', given: null, allowed }]);
  }
  return {
    name,
    values: values as Record<string, unknown>,
    scalars: writtenScalars(document),
    oddBlank: odd,
    locate(path) {
      const offset = offsetOf(document, path);
      return offset === null ? name : placeOf(offset);
    },
  };
}

/**
 * Builds the values. The parser reports two errors only at this step: aliases that expand to too many values, and an
 * invalid merge key.
 */
function valuesOf(document: Document, where: string): unknown {
  try {
    return document.toJS() ?? {};
  } catch (error) {
    const isExpansion = error instanceof ReferenceError;
    const allowed = isExpansion
      ? 'its aliases (*) stand for too many values: write the values themselves'
      : 'not valid YAML: a merge key (<<) needs the alias of a map';
    throw new ConfigError([{ where, key: '', given: null, allowed }]);
  }
}

/** Removes quotations of the file from the message, because they may contain a secret. */
function withoutSource({ code, message }: YAMLParseError): string {
  if (code === 'BAD_DQ_ESCAPE')
    return 'Invalid escape sequence in double quotes: write \\ as \\\\, or use single quotes';
  return code === 'UNEXPECTED_TOKEN' ? message.replace(/: .*$/s, '') : message;
}

/** Reports aliases without an anchor, such as `password: *secret`. */
function refuseUnknownAliases(document: Document, placeOf: (offset: number) => string): void {
  visit(document, {
    Alias(_key, node) {
      if (node.resolve(document) !== undefined) return;
      const allowed =
        'not valid YAML: * starts an alias, but its anchor does not exist; put text that starts with * in quotes';
      throw new ConfigError([{ where: placeOf(node.range?.[0] ?? 0), key: '', given: null, allowed }]);
    },
  });
}

/**
 * Refuses a key that is a map or a list. The parser would turn it into text, which an error would then show with any
 * secrets in it.
 */
function refuseCollectionKeys(document: Document, placeOf: (offset: number) => string): void {
  visit(document, {
    Pair(_key, { key }) {
      if (!isNode(key) || !isCollection(isAlias(key) ? key.resolve(document) : key)) return;
      const allowed = 'a map or a list cannot be a key: put text that starts with ?, { or [ in quotes';
      throw new ConfigError([{ where: placeOf(key.range?.[0] ?? 0), key: '', given: null, allowed }]);
    },
  });
}

/** Returns the offset of the key at the path, or of the list item. A missing one has the offset of its parent. */
function offsetOf(document: Document, path: ConfigPath): number | null {
  if (path.length === 0) return null;
  const last = path[path.length - 1] as string | number;
  const above = path.slice(0, -1);
  const parent: unknown = above.length === 0 ? document.contents : document.getIn(above, true);
  if (isMap(parent)) {
    for (const { key } of parent.items) {
      if (isScalar(key) && String(key.value) === String(last)) return key.range?.[0] ?? null;
    }
  }
  const item: unknown = isNode(parent) ? document.getIn(path, true) : undefined;
  if (isNode(item)) return item.range?.[0] ?? null;
  return offsetOf(document, above);
}

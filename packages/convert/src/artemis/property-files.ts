// The places besides `broker.xml` from which Artemis takes its configuration ("broker properties" in its manual).
import { isObject } from '@lockstep/kernel';

import { readProperties, splitList } from '../activemq/logins.ts';
import type { Property, Sources } from '../activemq/logins.ts';
import { lastPartOf, refuse } from '../input-files.ts';
import type { InputFile } from '../input-files.ts';

/** Keys that show that a file of any name has broker properties. */
const TYPICAL_KEY =
  /^(?:securityEnabled|globalMaxSize|maxDiskUsage|securityRoles|address(?:es)?Settings)$|^(?:security\w+|address(?:es)?Settings|[a-z]\w*Config(?:uration)?s?|AMQPConnections)\./;
const PROFILE = /^artemis\.profile(?:\.cmd)?$/i;
const depthMax = 32;

export interface BrokerProperties {
  /** The properties of each source, in the order in which Artemis applies them. */
  readonly sources: readonly (readonly Property[])[];
  /** The places that name a file which is not there. */
  readonly missing: readonly { readonly place: string; readonly name: string }[];
}

/**
 * Turns JSON into properties as Artemis does: it joins the keys of nested objects with dots, and quotes each key that
 * contains a dot.
 */
function flatten(value: unknown, key: string, file: InputFile, depth: number): readonly Property[] {
  if (!isObject(value) || depth === depthMax)
    return [
      {
        place: file.name,
        key,
        value: typeof value === 'string' ? value : typeof value === 'object' ? '…' : JSON.stringify(value),
      },
    ];
  return Object.entries(value).flatMap(([name, inner]) => {
    const isQuoted = name.includes('.') && !/^".*"$|^(?:key\.surround|remove\.value)$/.test(name);
    const part = isQuoted ? `"${name}"` : name;
    return flatten(inner, depth === 0 ? part : `${key}.${part}`, file, depth + 1);
  });
}

/** Null: the JSON is invalid. */
function parse(file: InputFile): readonly Property[] | null {
  if (!/\.json$/i.test(file.name)) return readProperties(file);
  try {
    return flatten(JSON.parse(file.text), '', file, 0);
  } catch {
    return null;
  }
}

/**
 * Whether a given file has broker properties, and not users, roles or the settings of logging. A file with invalid JSON
 * counts as having broker properties, because its content is unknown.
 */
export function hasBrokerProperties(file: InputFile): boolean {
  if (/^\s*</.test(file.text) || PROFILE.test(file.name)) return false;
  return file.name === 'broker.properties' || parse(file)?.some(({ key }) => TYPICAL_KEY.test(key)) !== false;
}

/** Returns the system properties that a start script sets: `-DKEY=VALUE` outside comments. */
function readProfile({ name, text }: InputFile): readonly Property[] {
  return text.split('\n').flatMap((line, i) =>
    /^\s*(?:#|rem\b|::)/i.test(line)
      ? []
      : Array.from(
          line.matchAll(/-D([^\s=]{1,1024})=(?:\\?["'](?=\S))?([^\s"'\\]*(?:\\[^\s"'][^\s"'\\]*)*)/g),
          ([, key = '', value = '']) => ({
            place: `${name}:${i + 1}`,
            key: key.replaceAll('\\"', '"'),
            value,
          }),
        ),
  );
}

/**
 * Finds the broker properties. `given`: the files on the command line that have broker properties. `prefix`: begins the
 * names of system properties that are broker properties.
 * @throws CommandError
 */
export function findBrokerProperties(
  given: readonly InputFile[],
  prefix: string,
  { xml, files, report }: Sources,
): BrokerProperties {
  const profile =
    files.take(({ name }) => PROFILE.test(name))[0] ??
    files.find('artemis.profile', xml) ??
    files.find('artemis.profile.cmd', xml);
  const system = profile === undefined ? [] : readProfile(profile);
  const missing: { place: string; name: string }[] = [];
  const list = system.findLast(({ key }) => key === 'broker.properties');
  const named = splitList(list?.value).flatMap((path) => {
    const name = lastPartOf(path.replace(/\?.*/s, ''));
    // A path that ends with a slash names a directory on the old broker's machine. The property files on the command
    // line are taken to be its content.
    const found = name === '' ? given : [files.find(name, xml) ?? []].flat();
    if (found.length === 0) missing.push({ place: list!.place, name: name || `the files of ${path}` });
    return found;
  });
  const logins = system.findLast(({ key }) => key === 'java.security.auth.login.config');
  const loginFile = lastPartOf(logins?.value ?? 'login.config');
  if (loginFile !== 'login.config' && !files.given.some(({ name }) => name === loginFile))
    missing.push({ place: logins!.place, name: loginFile });
  const isUsualGiven = given.some(({ name }) => name === 'broker.properties');
  const usual = list !== undefined || isUsualGiven ? undefined : files.find('broker.properties', xml);
  const read = (file: InputFile): readonly Property[] =>
    parse(file) ?? refuse(file.path, 'not valid JSON: correct the file');
  const sources = [...new Set([usual ?? [], named, given].flat())].map(read);
  if (profile !== undefined)
    report.add(profile.name, '', [
      'converted',
      `Only \`-D${prefix}…\` and the locations of files are read. The other options concern Java.`,
    ]);
  const prefixed = system.filter(({ key }) => key.startsWith(prefix));
  return { sources: [...sources, prefixed.map((one) => ({ ...one, key: one.key.slice(prefix.length) }))], missing };
}

import { ByHost, defaultHost, everyHost, isHostName } from '@lockstep/kernel';
import type { z } from 'zod';
import type { ConfigPath, Finding } from './config-error.ts';
import { listKey, matchingKey, parseBytes, sectionKey, textOrNumberKey, valueKey, wholeNumberKey } from './leaves.ts';
import { quoteValue } from './config-error.ts';

const nameAllowed = '1 to 255 bytes without control characters, and neither / nor *';

/**
 * The key with which an entry names its virtual host. `others`: the values that are allowed besides names of virtual
 * hosts.
 */
export function hostKey(description: string, others: readonly string[] = [defaultHost, everyHost]): z.ZodType<string> {
  const allowed =
    others.length === 0
      ? nameAllowed
      : `a name in \`virtualHosts\`, or ${others.map((one) => `'${one}'`).join(' or ')}`;
  return valueKey(textOrNumberKey(allowed), allowed, description, (given) =>
    [String(given)].find((name) => isHostName(name) || others.includes(name)),
  );
}

export const entryHostKey = hostKey(
  'The virtual host of this entry, or `*` for all. Default: the default host.',
).optional();

const sizeAllowed = 'a size, such as 10GiB, or a number of bytes; 0 means no limit';

export const virtualHostKey = sectionKey('', {
  name: hostKey('The value of the header `host` in CONNECT. It is compared exactly.', []),
  groups: listKey(
    matchingKey('the name of a group', () => true, ''),
    '[shop, ops]',
    'Groups whose users can use this host; `*` means every client. It has no effect while the broker has no users.',
  ).prefault([]),
  maxConnections: wholeNumberKey('no limit', 'Maximum number of its connections at each node.').prefault(0),
  maxBytes: valueKey(
    textOrNumberKey(sizeAllowed),
    sizeAllowed,
    'Maximum size of the messages in all its queues, headers and bodies. Beyond it, its SENDs are refused.',
    parseBytes,
  ).prefault(0),
});

interface HostValues extends Partial<
  Record<(typeof hostedSections)[number], readonly { readonly host?: string | undefined }[] | undefined>
> {
  readonly hosts?: readonly string[] | undefined;
  readonly virtualHosts?: readonly { readonly name: string }[] | undefined;
  readonly links?: readonly { readonly localHost?: string | undefined }[] | undefined;
}

/** The sections whose entries can have `host`. */
export const hostedSections = ['permissions', 'destinations', 'exchanges'] as const;

export function checkHostNames({ virtualHosts = [], hosts = [] }: HostValues): Finding[] {
  const seen = new Set<string>();
  return virtualHosts.flatMap(({ name }, index) => {
    const other = seen.has(name)
      ? 'another virtual host'
      : hosts.includes(name)
        ? 'the default host, as an alias in `hosts`'
        : null;
    seen.add(name);
    if (other === null) return [];
    return [
      { path: ['virtualHosts', index, 'name'], given: quoteValue(name), allowed: `is already the name of ${other}` },
    ];
  });
}

/**
 * Finds entries that name an unknown virtual host. A misspelt name would leave the intended host without its
 * permissions or limits.
 */
export function checkHostReferences(values: HostValues): Finding[] {
  const known = new Set([undefined, defaultHost, everyHost, ...(values.virtualHosts ?? []).map(({ name }) => name)]);
  const allowed = 'must be a name in `virtualHosts`, in the same file or settings; `lockstep hosts add` adds one';
  const check = (path: ConfigPath, host: string | undefined): Finding[] =>
    known.has(host) ? [] : [{ path, given: quoteValue(host), allowed }];
  return [
    ...hostedSections.flatMap((key) => (values[key] ?? []).flatMap(({ host }, i) => check([key, i, 'host'], host))),
    ...(values.links ?? []).flatMap(({ localHost }, i) => check(['links', i, 'localHost'], localHost)),
  ];
}

/**
 * Runs a check of a list once for each host that its entries name, with the entries that apply there. `placeOf` returns
 * the index in `entries` for an index in `ofHost`.
 */
export function forEachHost<Entry extends { readonly host?: string | undefined }, Result>(
  entries: readonly Entry[],
  check: (ofHost: readonly Entry[], placeOf: (index: number) => number, host: string) => readonly Result[],
): Result[] {
  const byHost = new ByHost(entries, (ofHost, places) => ({ ofHost, places }));
  return byHost.named.flatMap((host) => {
    const { ofHost, places } = byHost.of(host);
    return check(ofHost, (index) => places[index]!, host);
  });
}

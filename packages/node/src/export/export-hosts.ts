import { defaultHost, hostOf, inHost, isHostName, plainName } from '@lockstep/kernel';

type Fields = Readonly<Record<string, unknown>>;

const nameFields = ['queue', 'topic', 'originalTopic', 'originalDestination'];

function renameFields(fields: Fields, rename: (name: string) => string): Fields {
  const renamed = { ...fields };
  for (const key of nameFields) if (typeof fields[key] === 'string') renamed[key] = rename(fields[key]);
  const { deadLetter } = fields;
  if (typeof deadLetter === 'object' && deadLetter !== null)
    renamed['deadLetter'] = renameFields(deadLetter as Fields, rename);
  return renamed;
}

/** Moves the virtual host from the names in a line of an export into its field `host`. */
export function toPlainFields(fields: Fields & { readonly queue: string }): Fields {
  const host = hostOf(fields.queue);
  return host === defaultHost ? fields : { host, ...renameFields(fields, plainName) };
}

/** The reverse of `toPlainFields`: puts the line's `host` into all of its names. Null: `host` is invalid. */
export function toCanonicalFields(fields: Fields): Fields | null {
  const { host = defaultHost } = fields;
  if (typeof host !== 'string' || (host !== defaultHost && !isHostName(host))) return null;
  return renameFields(fields, (name) => inHost(host, name));
}

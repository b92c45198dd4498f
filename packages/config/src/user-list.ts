import { isArtemisHash, isRabbitMqHash, parsePasswordHash } from '@lockstep/security';

interface ListedUser {
  readonly name: string;
  readonly password: string;
  readonly groups: readonly string[];
}

const ENTRY = /^([^:]+):([^:]+)(?::([^:]*))?$/;

function entriesOf(text: string): readonly string[] {
  return text.split(/\s+/).filter((entry) => entry !== '');
}

/**
 * Replaces the passwords in the text of `LOCKSTEP_USERS` by their hashes. Hashes stay as they are, also damaged ones,
 * and so do malformed entries: `parseUserList` refuses both.
 */
export async function hashListedPasswords(
  text: string | undefined,
  hash: (password: string) => Promise<string>,
): Promise<string | undefined> {
  if (text === undefined) return undefined;
  const hashed = entriesOf(text).map(async (entry) => {
    const [, name, password, groups = ''] = ENTRY.exec(entry) ?? [];
    if (password === undefined || password.startsWith('scrypt') || isRabbitMqHash(password) || isArtemisHash(password))
      return entry;
    return `${name}:${await hash(password)}:${groups}`;
  });
  return (await Promise.all(hashed)).join(' ');
}

/**
 * Parses `NAME:HASH` or `NAME:HASH:GROUP,GROUP` for each user, separated by white space.
 * @throws TypeError whose message quotes nothing of the text, because the text may contain a password
 */
export function parseUserList(text: string): readonly ListedUser[] {
  return entriesOf(text).map((entry, index) => {
    const [, name, password, groups = ''] = ENTRY.exec(entry) ?? [];
    if (name === undefined || password === undefined) {
      throw new TypeError(
        `entry ${index + 1} must be NAME:PASSWORD or NAME:PASSWORD:GROUP,GROUP; separate entries by blanks, and give a password with blanks or colons as the hash that \`lockstep passwd\` prints`,
      );
    }
    if (parsePasswordHash(password) === undefined) {
      throw new TypeError(
        `entry ${index + 1} has a damaged hash: put it between single quotes in a shell, and write $$ for each $ in a compose file`,
      );
    }
    return { name, password, groups: groups.split(',').filter((group) => group !== '') };
  });
}

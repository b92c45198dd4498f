import { escapeFilterValue } from '@lockstep/security';
import type { LdapSettings } from '@lockstep/security';

import { valueOf } from './ldap-connection.ts';
import type { LdapConnection, LdapEntry } from './ldap-connection.ts';

/** The attributes of a user's entry that `findGroups` reads. */
export const primaryGroupAttributes: readonly string[] = ['objectSid', 'primaryGroupID', 'gidNumber'];

/** Returns the names of a user's groups below `groupBase`. */
export async function findGroups(
  connection: LdapConnection,
  { groupBase, groupFilter, groupAttribute }: LdapSettings,
  user: LdapEntry,
  name: string,
): Promise<readonly string[]> {
  if (groupBase === undefined) return [];
  const template = await withPrimaryGroup(connection, groupFilter, user);
  const groups = await connection.findAll({
    step: 'the search in `groupBase`',
    base: groupBase,
    scope: 'sub',
    filter: template.replace(/\{(dn|name)\}/g, (_, key) => escapeFilterValue(key === 'dn' ? user.dn : name)),
    attributes: [groupAttribute],
  });
  // The values of all returned attributes are taken, because the server may return `groupAttribute` under another
  // spelling.
  return groups.flatMap(({ attributes }) => [...attributes.values()].flat().map(String));
}

/**
 * Extends a filter for groups so that it also finds the user's primary group. A primary group does not list its
 * members: their entries name it. So each test for a member in the filter also accepts the primary group. The rest of
 * the filter applies to that group as to any other.
 */
async function withPrimaryGroup(connection: LdapConnection, filter: string, user: LdapEntry): Promise<string> {
  const sid = primaryGroupSid(user);
  if (sid === null) {
    const gid = valueOf(user, 'gidNumber');
    if (gid === undefined) return filter;
    const isPrimary = `(&(objectClass=posixGroup)(gidNumber=${escapeFilterValue(gid)}))`;
    return filter.replace(/\(\s*memberUid=\{name\}\)/gi, (test) => `(|${test}${isPrimary})`);
  }
  const isPrimary = `(objectSid=${escapeFilterValue(sid)})`;
  // Active Directory's rule for nested groups must also find the groups that contain the primary group.
  const inChain = 'member:1.2.840.113556.1.4.1941:';
  const isNested = filter.toLowerCase().includes(inChain);
  const group = isNested ? await connection.read(`<SID=${formatSid(sid)}>`, ['1.1']) : null;
  const containsPrimary = group === null ? '' : `(${inChain}=${escapeFilterValue(Buffer.from(group.dn))})`;
  return filter.replace(
    /\(\s*member(:1\.2\.840\.113556\.1\.4\.1941:)?=\{dn\}\)/gi,
    (test, rule) => `(|${test}${isPrimary}${rule === undefined ? '' : containsPrimary})`,
  );
}

/** The user's SID with the group's number as its last part (MS-DTYP §2.4.2.2); null outside Active Directory. */
function primaryGroupSid(user: LdapEntry): Buffer | null {
  const [own, number] = [valueOf(user, 'objectSid'), String(valueOf(user, 'primaryGroupID'))];
  if (own === undefined || own.length < 12 || own.length !== 8 + 4 * own[1]! || !/^\d{1,10}$/.test(number)) return null;
  const sid = Buffer.from(own);
  sid.writeUInt32LE(Number(number) >>> 0, sid.length - 4);
  return sid;
}

function formatSid(sid: Buffer): string {
  const parts = Array.from({ length: sid[1]! }, (_, index) => sid.readUInt32LE(8 + 4 * index));
  return ['S', sid[0], sid.readUIntBE(2, 6), ...parts].join('-');
}

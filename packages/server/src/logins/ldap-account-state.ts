/**
 * Detects disabled and expired accounts from their LDAP attributes. A lockout after wrong passwords does not count,
 * because anybody can cause one. An expired password does not count either, because it was valid at the login.
 */
import { valueOf } from './ldap-connection.ts';
import type { LdapEntry } from './ldap-connection.ts';

/**
 * The attribute that shows a locked account. The node reads it because OpenLDAP reports the lock in its answer to a
 * bind only with `ppolicy_use_lockout`.
 */
export const lockAttribute = 'pwdAccountLockedTime';
/** Its value if an administrator has locked the account. Any other is a lockout. */
const permanentLock = '000001010000Z';
/** In Active Directory's flags of an account (MS-ADTS §2.2.16). */
const disabledFlag = 2;

const isTrue = (value: string): boolean => value.toLowerCase() === 'true';

/** By attribute: whether its value closes the account. A time that cannot be read is NaN, and closes nothing. */
const closingValues: Readonly<Record<string, (value: string, nowMs: number) => boolean>> = {
  // OpenLDAP: slapo-ppolicy(5).
  [lockAttribute]: (value) => value === permanentLock,
  pwdStartTime: (value, nowMs) => nowMs < parseGeneralizedTime(value),
  pwdEndTime: (value, nowMs) => nowMs >= parseGeneralizedTime(value),
  // FreeIPA, and 389 Directory Server below it.
  nsAccountLock: isTrue,
  krbPrincipalExpiration: (value, nowMs) => nowMs > parseGeneralizedTime(value) && parseGeneralizedTime(value) > 0,
  // Active Directory, where an expiry of 0 means never, and its Lightweight Directory Services.
  userAccountControl: (value) => (Number(value) & disabledFlag) !== 0,
  accountExpires: (value, nowMs) => Number(value) > 0 && nowMs >= parseFileTime(value),
  'msDS-UserAccountDisabled': isTrue,
};

/** The attributes that `isClosed` reads. */
export const accountAttributes: readonly string[] = Object.keys(closingValues);

/** Whether the account is disabled, has expired, or is not valid yet. */
export function isClosed(entry: LdapEntry, nowMs: number): boolean {
  return Object.entries(closingValues).some(([attribute, closes]) => {
    const value = valueOf(entry, attribute);
    return value !== undefined && closes(String(value), nowMs);
  });
}

/** Reads a time of Active Directory, which counts 100 ns since 1601. */
export function parseFileTime(value: string): number {
  return Date.UTC(1601, 0) + Number(value) / 10_000;
}

/** RFC 4517 §3.3.13. A fraction is ignored. */
function parseGeneralizedTime(value: string): number {
  const parts = /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)?(\d\d)?(?:[.,]\d+)?(?:Z|([+-]\d\d)(\d\d)?)$/.exec(value);
  if (parts === null) return NaN;
  const [, year, month, day, hour, minute = '00', second = '00', zoneHours = '+00', zoneMinutes = '00'] = parts;
  return Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}${zoneHours}:${zoneMinutes}`);
}

/** Users, passwords and permissions: whom a node admits, and what each user may do. */
export type { AuditEvent } from './audit-event.ts';
export { decideAccess } from './decide-access.ts';
export { decideAdmission, usersRemedy } from './decide-admission.ts';
export type {
  AdminPort,
  AdmissionDecision,
  EntryPointRefusal,
  AdmissionFacts,
  RequestKind,
} from './decide-admission.ts';
export type { LookupResult } from './directory-users.ts';
export type { ExternalIdentity, LoginRefusal, LoginVerdict } from './external-access.ts';
export { foldName } from './external-logins.ts';
export type { LoginService, LoginServices } from './external-logins.ts';
export { findReleasedLinkUsers, HostPermissions, isRuleOfBroker } from './host-permissions.ts';
export { encodeFilter, escapeFilterValue } from './ldap-filter.ts';
export type { BerElement } from './ldap-filter.ts';
export { forgetOldest } from './login-cache.ts';
export type { LoginTrace } from './login-step.ts';
export { NodeSecurity } from './node-security.ts';
export type { LogProgress, RefusedLogin } from './node-security.ts';
export { ARTEMIS_HASH_PREFIX, isArtemisHash, isRabbitMqHash, parsePasswordHash } from './password-hash.ts';
export { EVERY_GROUP, PermissionRules } from './permission-rules.ts';
export type { Grantee, PermissionRule } from './permission-rules.ts';
export type { MonitorView } from './recent-access.ts';
export { findWithOtherRules } from './rule-changes.ts';
export { isToken, isUnchecked, tryAgainLater, withoutToken } from './refusals.ts';
export { hashPassword, hashUnlessSame, ScryptHasher } from './scrypt-hasher.ts';
export { ANONYMOUS_GROUP, hasLogins, isUserName } from './security-settings.ts';
export type {
  LdapSettings,
  OidcSettings,
  RestrictedSettings,
  SecuritySettings,
  UserSettings,
  VirtualHostSettings,
} from './security-settings.ts';
export { tryLogin } from './try-login.ts';
export type { TriedSecurity } from './try-login.ts';
export { hasUserWithinLevel, levelOfUser, USER_PLACEHOLDER, withUserLevel } from './user-level.ts';

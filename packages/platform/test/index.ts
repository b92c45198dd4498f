/** Certificates for the tests of other packages. */
export { damageCertificate, makeAuthority, makeCertificate } from './certificates.ts';

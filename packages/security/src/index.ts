/// <reference types="node" preserve="true" />
/** What `kvorum security` does to certificates, as functions. */
export type { AuthorityOptions, CertificateOptions, Identity, Validity } from './certificates.ts';
export { createAuthority, issueCertificate } from './certificates.ts';
export type { HostOptions, IssuedHost } from './directory.ts';
export { initDirectory, issueHosts, renewHosts } from './directory.ts';

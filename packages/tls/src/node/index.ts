export type { Resolver } from './client-certificate.ts';
export { guardServer } from './guard-server.ts';
export { problemOfPair } from './pem-problems.ts';
export { tlsConfigError } from './problems.ts';
export { securityLevelOptions } from './security-level.ts';
export { selfSignedFiles, withSelfSigned } from './self-signed.ts';
export { readDefaultAuthorities, readSystemAuthorities } from './system-authorities.ts';
export { checkCipherSuites, handshakeTimeoutMs, TlsMaterial } from './tls-material.ts';
export { linkedCertificates, verifyServerOptions } from './trust.ts';

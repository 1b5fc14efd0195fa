export type { Resolver } from './client-certificate.ts';
export { guardServer } from './guard-server.ts';
export { problemOfPair } from './pem-problems.ts';
export { tlsConfigError } from './problems.ts';
export { selfSignedFiles, withSelfSigned } from './self-signed.ts';
export { readSystemAuthorities } from './system-authorities.ts';
export { checkCipherSuites, handshakeTimeoutMs, TlsMaterial } from './tls-material.ts';

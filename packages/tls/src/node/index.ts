export { describeCertificate, type InventoryEntry } from './certificate-inventory.ts';
export {
  type CertificateFields,
  type Issuer,
  issuerOf,
  writeCertificate,
  writeRevocationList,
} from './certificate-writer.ts';
export { commonNameOf, ownerOf, type Resolver } from './client-certificate.ts';
export { guardServer } from './guard-server.ts';
export { extensionIds, ParsedCertificate } from './parsed-certificate.ts';
export { isCertificate, keyPairOptions, normalizeCertificates, normalizeKey, readPem } from './pem.ts';
export { problemOfPair } from './pem-problems.ts';
export { halfPairError, tlsConfigError } from './problems.ts';
export { securityLevelOptions } from './security-level.ts';
export { selfSignedFiles, withSelfSigned } from './self-signed.ts';
export { readDefaultAuthorities, readSystemAuthorities } from './system-authorities.ts';
export { checkCipherSuites, handshakeTimeoutMs, TlsMaterial } from './tls-material.ts';
export { linkedCertificates, Trust, verifyServerOptions } from './trust.ts';

// The main module of the API would make `quorate --version` load all codecs.
export { apiVersion, clusterVersion, etcdVersion, minorVersion } from '@quorate/api/version';

/** The version of this release of Quorate. */
export const quorateVersion = '0.1.0';

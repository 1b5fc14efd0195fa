// The main module of the API would make `quorate --version` load all codecs.
export { etcdVersion } from '@quorate/api/version';

/** The highest cluster version that this release supports. The patch level is always 0. */
export const clusterVersion = '3.7.0';

/** The version of the API, as etcd's tools report it. */
export const apiVersion = '3.7';

/** The version of this release of Quorate. */
export const quorateVersion = '0.1.0';

/** Returns `3.7` for `3.7.0`. Logs show cluster versions in this form. */
export function minorVersion(version: string): string {
  return version.replace(/^(\d+\.\d+)\..*$/, '$1');
}

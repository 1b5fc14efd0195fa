/** The server has the behaviour of this etcd release, and reports this version to clients and other members. */
export const etcdVersion = '3.7.5';

/** The highest cluster version that this release supports. The patch level is always 0. */
export const clusterVersion = '3.7.0';

/** The version of the API, as etcd's tools report it. */
export const apiVersion = '3.7';

/** Returns `3.7` for `3.7.0`. Logs show cluster versions in this form. */
export function minorVersion(version: string): string {
  return version.replace(/^(\d+\.\d+)\..*$/, '$1');
}

// Connects to the members with the secrets that templates/update.yaml mounts.
import { readFileSync } from 'node:fs';
import { connect } from 'quorate/client';
import { PermanentError } from './retry.mjs';

/**
 * @typedef {import('quorate/client').Client} Client
 * @typedef {<T>(use: (client: Client) => Promise<T>) => Promise<T>} WithClient
 * @typedef {{ secretName: string }} Secret
 * @typedef {{ name: string, password?: Secret, roles?: string[] }} User
 * @typedef {{ type: 'read' | 'write' | 'readwrite', key?: string, prefix?: string }} Permission
 * @typedef {{ name: string, permissions?: Permission[] }} Role
 * @typedef {{ enabled: boolean, rootPassword: Secret, users?: User[], roles?: Role[] }} Auth
 * @typedef {object} Settings
 * @property {string} name
 * @property {string} namespace
 * @property {string} serviceDomain
 * @property {boolean} [findsDomain] the members correct `serviceDomain` by themselves
 * @property {number} replicas
 * @property {boolean} hasTls
 * @property {boolean} hasNetworkPolicy
 * @property {number} stableSeconds
 * @property {Auth} auth
 */

/** @param {Pick<Settings, 'name' | 'replicas'>} settings */
export const podNames = ({ name, replicas }) => Array.from({ length: replicas }, (_, ordinal) => `${name}-${ordinal}`);

/**
 * Returns the first line, as `etcdctl --password-file` does.
 * @param {string} path
 * @param {Secret} secret
 */
export function readPassword(path, { secretName }) {
  const [password] = new TextDecoder().decode(readFileSync(path)).split(/[\r\n]/);
  if (password === '' || /[\0\uFFFD]/.test(password))
    throw new PermanentError(`The password in the secret ${secretName} is empty, or is not UTF-8.`);
  return password;
}

/**
 * @template T
 * @param {Settings} settings
 * @param {{ user: string, password: string } | undefined} credentials
 * @param {(client: Client) => Promise<T>} use
 */
export async function connectAs(settings, credentials, use) {
  const { name, hasTls } = settings;
  const urls = podNames(settings).map((pod) => `${hasTls ? 'https' : 'http'}://${pod}.${name}-members:2379`);
  const tls = hasTls ? { ca: '/tls/ca.crt', cert: '/tls/tls.crt', key: '/tls/tls.key' } : undefined;
  const client = connect(urls, { tls, credentials });
  try {
    return await use(client);
  } finally {
    await client.close();
  }
}

// Gives the listed users and roles exactly the listed settings. It writes only what differs, because a new password
// revokes the tokens of its user.
import { AuthenticationError } from 'quorate/client';
import { connectAs, readPassword } from './cluster.mjs';

/**
 * @typedef {import('./cluster.mjs').Settings} Settings
 * @typedef {import('quorate/client').AuthCalls} AuthCalls
 * @typedef {{ name: string, password: string | undefined, roles: string[] }} User
 */

/**
 * Returns a permission as the cluster stores it.
 * @param {import('./cluster.mjs').Permission} permission
 * @returns {import('quorate/client').Permission}
 */
function storedForm({ type, key, prefix = '' }) {
  const access = type === 'readwrite' ? 'readWrite' : type;
  if (key !== undefined) return { access, key: Buffer.from(key), rangeEnd: Buffer.of() };
  if (prefix === '') return { access, key: Buffer.of(0), rangeEnd: Buffer.of(0) };
  // UTF-8 has no byte 0xff, so the addition cannot overflow.
  const rangeEnd = Buffer.from(prefix);
  rangeEnd[rangeEnd.length - 1]++;
  return { access, key: Buffer.from(prefix), rangeEnd };
}

const selectorOf = ({ key, rangeEnd }) => (rangeEnd.length === 0 ? key : { from: key, to: rangeEnd });
const hasSameKeys = (a, b) => Buffer.compare(a.key, b.key) === 0 && Buffer.compare(a.rangeEnd, b.rangeEnd) === 0;

/**
 * @param {AuthCalls} auth
 * @param {import('./cluster.mjs').Role} role
 */
async function applyRole(auth, { name, permissions = [] }) {
  if (!(await auth.roles()).includes(name)) await auth.addRole(name);
  const [listed, present] = [permissions.map(storedForm), await auth.permissionsOf(name)];
  // A role has only one permission for the same keys.
  const isMixed = (one) => listed.some((other) => hasSameKeys(one, other) && one.access !== other.access);
  const wanted = listed.map((one) => (isMixed(one) ? { ...one, access: /** @type {const} */ ('readWrite') } : one));
  for (const one of wanted)
    if (!present.some((other) => hasSameKeys(one, other) && one.access === other.access))
      await auth.grantPermission(name, one.access, selectorOf(one));
  for (const one of present)
    if (!wanted.some((other) => hasSameKeys(one, other))) await auth.revokePermission(name, selectorOf(one));
}

/**
 * @param {AuthCalls} auth
 * @param {User} user
 */
async function applyUser(auth, { name, password, roles }) {
  if (!(await auth.users()).includes(name)) await auth.addUser(name, password);
  const present = await auth.rolesOf(name);
  for (const role of roles) if (!present.includes(role)) await auth.grantRole(name, role);
  for (const role of present) if (!roles.includes(role)) await auth.revokeRole(name, role);
}

/**
 * Signs in as the user, because only that shows which password the user has.
 * @param {AuthCalls} auth
 * @param {Settings} settings
 * @param {User} user
 */
async function applyPassword(auth, settings, user) {
  const { name, password } = user;
  const credentials = { user: name, password: password ?? crypto.randomUUID() };
  const error = await connectAs(settings, credentials, (client) => client.auth.rolesOf(name)).catch((error) => {
    if (error instanceof AuthenticationError) return error;
    throw error;
  });
  if (!(error instanceof AuthenticationError)) return;
  const hasPassword = error.symbol !== 'PasswordForNoPasswordUser';
  if (hasPassword !== (password !== undefined)) {
    // etcd decides at the creation whether a user has a password.
    await auth.deleteUser(name);
    await applyUser(auth, user);
  } else if (password !== undefined) await auth.changePassword(name, password);
}

/**
 * @param {import('./cluster.mjs').Client} client
 * @param {Settings} settings
 * @param {string} rootPassword
 */
export async function applyUsers({ auth }, settings, rootPassword) {
  const users = (settings.auth.users ?? []).map(({ name, password, roles = [] }, index) => ({
    name,
    password: password && readPassword(`/users/${index}/password`, password),
    roles,
  }));
  // The users come first, so that running clients keep their access when authentication begins.
  for (const role of settings.auth.roles ?? []) await applyRole(auth, role);
  for (const user of users) await applyUser(auth, user);
  if (!(await auth.status()).isEnabled) {
    if ((await auth.users()).includes('root')) await auth.deleteUser('root');
    await applyUser(auth, { name: 'root', password: rootPassword, roles: ['root'] });
    await auth.enable();
  }
  for (const user of users) await applyPassword(auth, settings, user);
}

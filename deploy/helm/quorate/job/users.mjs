// Turns authentication on, and gives the listed users their rights and passwords. It writes only a password that
// differs, because a new password revokes the tokens of its user.
import { AuthenticationError } from 'quorate/client';
import { connectAs, readPassword } from './cluster.mjs';
import { applyRights, replaceUser } from './rights.mjs';

/**
 * @typedef {import('./cluster.mjs').Settings} Settings
 * @typedef {import('quorate/client').AuthCalls} AuthCalls
 */

/**
 * Signs in as the user, because only that shows which password the user has.
 * @param {AuthCalls} auth
 * @param {Settings} settings
 * @param {import('./rights.mjs').User} user
 * @returns {Promise<boolean>} whether only a new user can have the listed kind of password
 */
async function applyPassword(auth, settings, { name, password }) {
  const credentials = { user: name, password: password ?? crypto.randomUUID() };
  const error = await connectAs(settings, credentials, (client) => client.auth.rolesOf(name)).catch((error) => {
    if (error instanceof AuthenticationError) return error;
    throw error;
  });
  if (!(error instanceof AuthenticationError)) return false;
  // etcd decides at the creation whether a user has a password.
  const mustReplace = (error.symbol !== 'PasswordForNoPasswordUser') !== (password !== undefined);
  if (!mustReplace && password !== undefined) await auth.changePassword(name, password);
  return mustReplace;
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
  const [owner, listed] = [`${settings.namespace}/${settings.name}`, { users, roles: settings.auth.roles ?? [] }];
  // The users come first, so that running clients keep their access when authentication begins.
  await applyRights(auth, owner, listed);
  if (!(await auth.status()).isEnabled) {
    if ((await auth.users()).includes('root')) await auth.deleteUser('root');
    await auth.addUser('root', rootPassword);
    await auth.grantRole('root', 'root');
    await auth.enable();
  }
  for (const user of users) if (await applyPassword(auth, settings, user)) await replaceUser(auth, owner, user);
}

// Gives the listed users and roles exactly the listed rights, and ends the rights of those that are no longer listed.
// It writes only what differs, because each write invalidates the JWTs of all clients.
import { Marks } from './marks.mjs';

/**
 * @typedef {import('quorate/client').AuthCalls} AuthCalls
 * @typedef {import('quorate/client').Permission} StoredPermission
 * @typedef {{ name: string, password: string | undefined, roles: string[] }} User
 */

/**
 * Returns a permission as the cluster stores it.
 * @param {import('./cluster.mjs').Permission} permission
 * @returns {StoredPermission}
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
const hasSameStart = (a, b) => Buffer.compare(a.key, b.key) === 0;
const hasSameKeys = (a, b) => hasSameStart(a, b) && Buffer.compare(a.rangeEnd, b.rangeEnd) === 0;
const isSame = (a, b) => hasSameKeys(a, b) && a.access === b.access;

/**
 * @param {AuthCalls} auth
 * @param {Marks} marks
 * @param {import('./cluster.mjs').Role} role
 */
async function setPermissions(auth, marks, { name, permissions = [] }) {
  const listed = permissions.map(storedForm);
  // A role has only one permission for the same keys.
  const isMixed = (one) => listed.some((other) => hasSameKeys(one, other) && one.access !== other.access);
  const wanted = listed.map((one) => (isMixed(one) ? { ...one, access: /** @type {const} */ ('readWrite') } : one));
  const read = async () =>
    (await auth.permissionsOf(name)).filter(({ key }) => !marks.isMark(String(Buffer.from(key))));
  for (const one of wanted) {
    const neighbours = (await read()).filter((other) => hasSameStart(one, other));
    const present = neighbours.filter((other) => hasSameKeys(one, other));
    if (present.length > 0 && present.every((other) => isSame(one, other))) continue;
    // A grant replaces only the first permission that begins at its key.
    if (present.length > 0 && neighbours.length > 1) await auth.revokePermission(name, selectorOf(one));
    await auth.grantPermission(name, one.access, selectorOf(one));
  }
  const surplus = (await read()).filter((one) => !wanted.some((other) => hasSameKeys(one, other)));
  // A revocation removes all permissions for its keys.
  for (const one of surplus)
    if (one === surplus.find((other) => hasSameKeys(one, other))) await auth.revokePermission(name, selectorOf(one));
}

/**
 * @param {AuthCalls} auth
 * @param {Marks} marks
 * @param {Pick<User, 'name' | 'roles'>} user
 */
async function setRoles(auth, marks, { name, roles }) {
  const present = (await auth.rolesOf(name)).filter((role) => !marks.isMark(role));
  for (const role of roles) if (!present.includes(role)) await auth.grantRole(name, role);
  for (const role of present) if (!roles.includes(role)) await auth.revokeRole(name, role);
}

/**
 * @param {AuthCalls} auth
 * @param {Marks} marks
 * @param {User} user
 */
async function applyUser(auth, marks, user) {
  await marks.provide('user', user.name, () => auth.addUser(user.name, user.password));
  await setRoles(auth, marks, user);
}

/**
 * Creates a listed user again. An adopted user stays adopted.
 * @param {AuthCalls} auth
 * @param {string} owner
 * @param {User} user
 */
export async function replaceUser(auth, owner, user) {
  const marks = new Marks(auth, owner);
  const origin = await marks.originOf('user', user.name);
  await auth.deleteUser(user.name);
  if (origin !== 'created') await auth.addUser(user.name, user.password);
  await applyUser(auth, marks, user);
}

/**
 * Deletes what the release has created. What it has adopted stays, but without the rights that the values have given.
 * @param {AuthCalls} auth
 * @param {Marks} marks
 * @param {import('./marks.mjs').Kind} kind
 * @param {{ name: string }[]} listed
 */
async function removeUnlisted(auth, marks, kind, listed) {
  for (const name of await marks.namesOf(kind)) {
    if (name === 'root' || listed.some((one) => one.name === name)) continue;
    const origin = await marks.originOf(kind, name);
    if (origin === 'created') {
      await (kind === 'user' ? auth.deleteUser(name) : auth.deleteRole(name));
      console.log(`Deleted the ${kind} ${name}, which the values no longer list.`);
    } else if (origin === 'adopted') {
      await (kind === 'user' ? setRoles(auth, marks, { name, roles: [] }) : setPermissions(auth, marks, { name }));
      await marks.unmark(kind, name);
      console.log(`Revoked all rights of the ${kind} ${name}, which the values no longer list.`);
    }
  }
}

/**
 * @param {AuthCalls} auth
 * @param {string} owner names the release
 * @param {{ users: User[], roles: import('./cluster.mjs').Role[] }} listed
 */
export async function applyRights(auth, owner, { users, roles }) {
  const marks = new Marks(auth, owner);
  await marks.recover();
  for (const role of roles) {
    await marks.provide('role', role.name, () => auth.addRole(role.name));
    await setPermissions(auth, marks, role);
  }
  for (const user of users) await applyUser(auth, marks, user);
  // The removals come last, so that a user keeps its access while its role gets another name.
  await removeUnlisted(auth, marks, 'user', users);
  await removeUnlisted(auth, marks, 'role', roles);
}

// Records which users and roles belong to the release. The record is part of each user and role, so it returns with a
// restored backup, and it ends when somebody deletes the user or the role.

/**
 * @typedef {import('quorate/client').AuthCalls} AuthCalls
 * @typedef {'user' | 'role'} Kind
 * @typedef {'created' | 'adopted'} Origin `adopted` means that the values list it, but it has existed before
 */

/** @type {Origin[]} */
const origins = ['created', 'adopted'];

/** A user's mark is a role without permissions. A role's mark is the permission to read a key of the same name. */
export class Marks {
  #auth;
  #prefix;

  /**
   * @param {AuthCalls} auth
   * @param {string} owner names the release, because a backup may come from another release
   */
  constructor(auth, owner) {
    this.#auth = auth;
    this.#prefix = `helm:${owner}:`;
  }

  /** Tells whether a role or a key is a mark of this release. */
  isMark(name) {
    return origins.some((origin) => name === this.#prefix + origin);
  }

  /** @param {Kind} kind */
  namesOf(kind) {
    return kind === 'user' ? this.#auth.users() : this.#auth.roles();
  }

  /** Returns the roles of a user, or the keys of a role. @param {Kind} kind */
  async #rightsOf(kind, name) {
    if (kind === 'user') return this.#auth.rolesOf(name);
    return (await this.#auth.permissionsOf(name)).map(({ key }) => Buffer.from(key).toString());
  }

  /** Returns undefined if the release has no record of the user or the role. @param {Kind} kind */
  async originOf(kind, name) {
    const rights = await this.#rightsOf(kind, name);
    return origins.find((origin) => rights.includes(this.#prefix + origin));
  }

  /**
   * @param {Kind} kind
   * @param {Origin} origin
   */
  async mark(kind, name, origin) {
    const mark = this.#prefix + origin;
    if (kind === 'role') return this.#auth.grantPermission(name, 'read', mark);
    if (!(await this.#auth.roles()).includes(mark)) await this.#auth.addRole(mark);
    await this.#auth.grantRole(name, mark);
  }

  /** Gives up an adopted user or role. @param {Kind} kind */
  unmark(kind, name) {
    const mark = `${this.#prefix}adopted`;
    return kind === 'role' ? this.#auth.revokePermission(name, mark) : this.#auth.revokeRole(name, mark);
  }

  /**
   * Creates a user or a role unless it exists, and marks it. The two steps are not atomic, so a further role announces
   * them.
   * @param {Kind} kind
   * @param {() => Promise<void>} create
   */
  async provide(kind, name, create) {
    if ((await this.namesOf(kind)).includes(name)) {
      if ((await this.originOf(kind, name)) === undefined) await this.mark(kind, name, 'adopted');
      return;
    }
    const announcement = `${this.#prefix}creating-${kind}:${name}`;
    await this.#auth.addRole(announcement);
    await create();
    await this.mark(kind, name, 'created');
    await this.#auth.deleteRole(announcement);
  }

  /** Completes an interrupted `provide`. A user or a role that has rights already comes from somebody else. */
  async recover() {
    const roles = await this.#auth.roles();
    for (const kind of /** @type {Kind[]} */ (['user', 'role'])) {
      const start = `${this.#prefix}creating-${kind}:`;
      for (const announcement of roles.filter((role) => role.startsWith(start))) {
        const name = announcement.slice(start.length);
        if ((await this.namesOf(kind)).includes(name) && (await this.#rightsOf(kind, name)).length === 0)
          await this.mark(kind, name, 'created');
        await this.#auth.deleteRole(announcement);
      }
    }
  }
}

import assert from 'node:assert/strict';
import { nextBelow, type Random } from '@quorate/base';
import { type Machine, TIMEOUT_MS } from '../../autopilot/machine.ts';
import { request, revisionOf, usersOf } from '../requests.ts';

/** Maps the names of users to their passwords. */
type Users = ReadonlyMap<string, string>;

/** The cluster has got these users after it had the revision `low`, and before it had a revision after `high`. */
interface Change {
  readonly low: number;
  readonly high: number;
  readonly users: Users;
}

const names = ['ann', 'bob', 'eve', 'joe'];

/** Changes the users and passwords of one history, and checks those of its restores. Authentication stays off. */
export class UserHistory {
  private readonly changes: Change[];

  /** @param users those of the directory on which the history begins */
  constructor(users: Users = new Map()) {
    this.changes = [{ low: 0, high: 0, users }];
  }

  get current(): Users {
    return (this.changes.at(-1) as Change).users;
  }

  /** Adds a user, deletes one, or changes a password. The server must run. */
  async change(machine: Machine, random: Random): Promise<void> {
    const users = new Map(this.current);
    const name = names[nextBelow(random, names.length)] as string;
    const password = `password-${random.nextUint32()}`;
    const isDeleted = users.has(name) && nextBelow(random, 2) === 0;
    const low = await revisionOf(machine);
    if (isDeleted) await request(machine, 'Auth.UserDelete', { name });
    else await request(machine, users.has(name) ? 'Auth.UserChangePassword' : 'Auth.UserAdd', { name, password });
    if (isDeleted) users.delete(name);
    else users.set(name, password);
    this.changes.push({ low, high: await revisionOf(machine), users });
  }

  /** Tells whether a restored member has users with which the revision may have ended. This turns authentication on. */
  async isRestored(machine: Machine, revision: number): Promise<boolean> {
    const found = String(await usersOf(machine));
    const possible = this.changes.filter(
      ({ low, users }, i) =>
        low <= revision &&
        revision < (this.changes[i + 1]?.high ?? Infinity) &&
        String([...users.keys()].sort()) === found,
    );
    await request(machine, 'Auth.UserAdd', { name: 'root', options: { no_password: true } });
    await request(machine, 'Auth.UserGrantRole', { user: 'root', role: 'root' });
    await request(machine, 'Auth.AuthEnable');
    const logsIn = async ([name, password]: [string, string]) => {
      const result = await machine.call('Auth.Authenticate', { name, password }, TIMEOUT_MS);
      assert.ok(result.ok || result.details.includes('authentication failed'), `the login of ${name} has no result`);
      return result.ok;
    };
    for (const { users } of possible) if ((await Promise.all([...users].map(logsIn))).every(Boolean)) return true;
    return false;
  }
}

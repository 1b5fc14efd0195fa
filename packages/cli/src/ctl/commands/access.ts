import { type Command, lazyModule } from '../../command-line/command.ts';
import { type Flag, flag } from '../../command-line/flag.ts';

const group = 'Authentication commands';

const auth = lazyModule(() => import('../run/auth.ts'));
const users = lazyModule(() => import('../run/users.ts'));
const roles = lazyModule(() => import('../run/roles.ts'));

const passwordFlags: readonly Flag[] = [
  flag(
    'interactive',
    'bool',
    'asks for the password; --interactive=false reads the password from stdin without a prompt',
    { default: 'true' },
  ),
  flag('new-password-file', 'string', 'the file with the new password'),
];
const rangeFlags: readonly Flag[] = [
  flag('prefix', 'bool', 'applies to all keys that begin with the key'),
  flag('from-key', 'bool', 'applies to the key and all keys after it, in the order of their bytes'),
];

/** The commands for users, roles and their permissions. */
export const accessCommands: readonly Command[] = [
  {
    name: 'auth',
    summary: 'Turns authentication on and off',
    group,
    commands: [
      { name: 'enable', summary: 'Turns authentication on; the user root must exist', run: auth('enable') },
      { name: 'disable', summary: 'Turns authentication off', run: auth('disable') },
      { name: 'status', summary: 'Tells whether authentication is on', run: auth('status') },
    ],
  },
  {
    name: 'user',
    summary: 'Lists, adds, changes and deletes users',
    group,
    commands: [
      {
        name: 'add',
        usage: '<user name or user:password> [options]',
        summary: 'Adds a user',
        flags: [
          ...passwordFlags,
          flag(
            'new-user-password',
            'string',
            'the password; other users of the machine can see it in the process list',
          ),
          flag('no-password', 'bool', 'the user can only log in with a client certificate'),
        ],
        run: users('add'),
      },
      {
        name: 'delete',
        usage: '<user name>',
        summary: 'Deletes a user',
        suggestFor: ['remove', 'rm'],
        run: users('remove'),
      },
      {
        name: 'get',
        usage: '<user name> [options]',
        summary: 'Prints the roles of a user',
        flags: [flag('detail', 'bool', 'also prints the permissions of the roles')],
        run: users('get'),
      },
      { name: 'list', summary: 'Prints all users', run: users('list') },
      {
        name: 'passwd',
        usage: '<user name> [options]',
        summary: 'Changes the password of a user',
        flags: passwordFlags,
        run: users('changePassword'),
      },
      { name: 'grant-role', usage: '<user name> <role name>', summary: 'Gives a user a role', run: users('grantRole') },
      {
        name: 'revoke-role',
        usage: '<user name> <role name>',
        summary: 'Revokes a role from a user',
        run: users('revokeRole'),
      },
    ],
  },
  {
    name: 'role',
    summary: 'Lists, adds, changes and deletes roles',
    group,
    commands: [
      { name: 'add', usage: '<role name>', summary: 'Adds a role', run: roles('add') },
      {
        name: 'delete',
        usage: '<role name>',
        summary: 'Deletes a role',
        suggestFor: ['remove', 'rm'],
        run: roles('remove'),
      },
      { name: 'get', usage: '<role name>', summary: 'Prints the permissions of a role', run: roles('get') },
      { name: 'list', summary: 'Prints all roles', run: roles('list') },
      {
        name: 'grant-permission',
        usage: '[options] <role name> <permission type> <key> [endkey]',
        summary: 'Gives a role the permission to read, write or readwrite keys',
        flags: rangeFlags,
        usedArguments: { count: 4 },
        run: roles('grantPermission'),
      },
      {
        name: 'revoke-permission',
        usage: '<role name> <key> [endkey]',
        summary: 'Revokes the permissions of a role for keys',
        flags: rangeFlags,
        usedArguments: { count: 3 },
        run: roles('revokePermission'),
      },
    ],
  },
];

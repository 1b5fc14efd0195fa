import { services } from '@quorate/api';
import { badArguments, badUsage, onlyArgument } from '../../command-line/arguments.ts';
import type { Invocation, Program } from '../../command-line/command.ts';
import { responseRendering } from '../output/response.ts';
import { askPassword, passwordFromFile } from '../password.ts';
import { withSession } from '../session.ts';
import { changeAccess } from './auth.ts';
import { roleRendering } from './roles.ts';

const { UserAdd, UserDelete, UserGet, UserList, UserChangePassword, UserGrantRole, UserRevokeRole, RoleGet } =
  services.Auth.methods;

const userName = (invocation: Invocation, command: string): string =>
  onlyArgument(invocation, `user ${command} command requires user name as its argument`);

/** Asks twice, so that a typing error is noticed. */
async function newPassword({ program, flags }: Invocation, name: string): Promise<string> {
  const file = flags.text('new-password-file');
  if (file !== '') return passwordFromFile(file);
  if (!flags.isOn('interactive')) return firstWord(program);
  const first = await askPassword(program, `Password of ${name}: `);
  if (first === '') throw badArguments('empty password');
  const second = await askPassword(program, `Type password of ${name} again for confirmation: `);
  if (first !== second) throw badArguments('given passwords are different');
  return first;
}

/** Reads one line. The password is its first word, which may be missing. */
async function firstWord({ stdin }: Program): Promise<string> {
  let input = '';
  stdin.setEncoding('utf8');
  for await (const chunk of stdin) {
    input += chunk as string;
    if (input.includes('\n')) break;
  }
  return /^[ \t]*(\S*)/.exec(input)?.[1] ?? '';
}

export async function add(invocation: Invocation): Promise<void> {
  const { flags } = invocation;
  const argument = userName(invocation, 'add');
  const noPassword = flags.isOn('no-password');
  const [, before = '', after] = /^([^:]*):(.*)$/s.exec(argument) ?? [];
  let [name, password] = [argument, flags.text('new-user-password')];
  if (!noPassword && password === '') {
    if (after === undefined) {
      password = await newPassword(invocation, name);
    } else {
      [name, password] = [before, after];
      if (name === '') throw badArguments('empty user name is not allowed');
    }
  }
  const request = UserAdd.request.create({ name, password: noPassword ? '' : password, options: { noPassword } });
  await changeAccess(invocation, UserAdd, request, `User ${name} created`);
}

export async function remove(invocation: Invocation): Promise<void> {
  const name = userName(invocation, 'delete');
  await changeAccess(invocation, UserDelete, { name }, `User ${name} deleted`);
}

export async function get(invocation: Invocation): Promise<void> {
  const name = userName(invocation, 'get');
  await withSession(invocation, async (session) => {
    const response = await session.call(UserGet, { name }, session.patient);
    if (!invocation.flags.isOn('detail')) {
      const simple = `User: ${name}\nRoles:${response.roles.map((role) => ` ${role}`).join('')}`;
      session.print(responseRendering(UserGet.response, response, { simple: (out) => out.line(simple) }));
      return;
    }
    invocation.program.stdout.write(`User: ${name}\n`);
    for (const role of response.roles) {
      invocation.program.stdout.write('\n');
      session.print(roleRendering(role, await session.call(RoleGet, { role }, session.patient), session.isHex));
    }
  });
}

export async function list(invocation: Invocation): Promise<void> {
  if (invocation.args.length > 0) throw badUsage('user list command requires no arguments');
  await withSession(invocation, async (session) => {
    const response = await session.call(UserList, {}, session.patient);
    const simple = response.users.map((user) => `${user}\n`).join('');
    session.print(responseRendering(UserList.response, response, { simple: (out) => out.text(simple) }));
  });
}

export async function changePassword(invocation: Invocation): Promise<void> {
  const name = userName(invocation, 'passwd');
  const password = await newPassword(invocation, name);
  const request = UserChangePassword.request.create({ name, password });
  await changeAccess(invocation, UserChangePassword, request, 'Password updated');
}

function userAndRole({ args }: Invocation, problem: string): { readonly user: string; readonly role: string } {
  const [user, role] = args;
  if (user === undefined || role === undefined || args.length > 2) throw badUsage(problem);
  return { user, role };
}

export async function grantRole(invocation: Invocation): Promise<void> {
  const request = userAndRole(invocation, 'user grant command requires user name and role name as its argument');
  const sentence = `Role ${request.role} is granted to user ${request.user}`;
  await changeAccess(invocation, UserGrantRole, request, sentence);
}

export async function revokeRole(invocation: Invocation): Promise<void> {
  const { user, role } = userAndRole(invocation, 'user revoke-role requires user name and role name as its argument');
  const sentence = `Role ${role} is revoked from user ${user}`;
  await changeAccess(invocation, UserRevokeRole, { name: user, role }, sentence);
}

import { authpb, type etcdserverpb, prefixRangeEnd, services } from '@quorate/api';
import { badArguments, badUsage, onlyArgument } from '../../command-line/arguments.ts';
import type { ByteText } from '../../command-line/byte-text.ts';
import type { Invocation } from '../../command-line/command.ts';
import { goQuote } from '../../command-line/go-text.ts';
import type { Rendering } from '../../command-line/output.ts';
import { headerFields, responseRendering } from '../output/response.ts';
import { withSession } from '../session.ts';
import { changeAccess } from './auth.ts';

const { RoleAdd, RoleDelete, RoleGet, RoleList, RoleGrantPermission, RoleRevokePermission } = services.Auth.methods;
const { PermissionType } = authpb;
type Permission = authpb.Permission;

const roleName = (invocation: Invocation, command: string): string =>
  onlyArgument(invocation, `role ${command} command requires role name as its argument`);

export async function add(invocation: Invocation): Promise<void> {
  const name = roleName(invocation, 'add');
  await changeAccess(invocation, RoleAdd, { name }, `Role ${name} created`);
}

export async function remove(invocation: Invocation): Promise<void> {
  const role = roleName(invocation, 'delete');
  await changeAccess(invocation, RoleDelete, { role }, `Role ${role} deleted`);
}

export async function get(invocation: Invocation): Promise<void> {
  const role = roleName(invocation, 'get');
  await withSession(invocation, async (session) => {
    session.print(roleRendering(role, await session.call(RoleGet, { role }, session.patient), session.isHex));
  });
}

export async function list(invocation: Invocation): Promise<void> {
  if (invocation.args.length > 0) throw badUsage('role list command requires no arguments');
  await withSession(invocation, async (session) => {
    const response = await session.call(RoleList, {}, session.patient);
    const { roles } = response;
    session.print(
      responseRendering(RoleList.response, response, {
        simple: (out) => out.text(roles.map((role) => `${role}\n`).join('')),
        fields: (out) => {
          headerFields(out, response, session.isHex);
          out.line(`"Roles" :${roles.map((role) => ` ${goQuote(role)}`).join('')}`);
        },
      }),
    );
  });
}

export function roleRendering(role: string, response: etcdserverpb.AuthRoleGetResponse, isHex: boolean): Rendering {
  const { perm } = response;
  const hasAll = role === 'root' && perm.length === 0;
  const parts = [
    ['KV Read:', PermissionType.READ],
    ['KV Write:', PermissionType.WRITE],
  ] as const;
  return responseRendering(RoleGet.response, response, {
    simple: (out) => {
      out.line(`Role ${role}`);
      for (const [heading, type] of parts) {
        out.line(heading);
        if (hasAll) out.line('\t[, <open ended>');
        for (const one of perm) {
          if (one.permType === type || one.permType === PermissionType.READWRITE) writePermission(out, one);
        }
      }
    },
    fields: (out) => {
      headerFields(out, response, isHex);
      for (const { permType, key, rangeEnd } of perm) {
        const name = Object.entries(PermissionType).find(([, number]) => number === permType)?.[0];
        out.fields({ PermType: name, Key: goQuote(key), RangeEnd: goQuote(rangeEnd) });
      }
    },
  });
}

const isOpenEnd = (end: Uint8Array): boolean => end.length === 1 && end[0] === 0;

function writePermission(out: ByteText, { key, rangeEnd }: Permission): void {
  out.text('\t');
  if (rangeEnd.length === 0) {
    out.bytes(key).line();
    return;
  }
  out.text('[').bytes(key).text(', ');
  if (isOpenEnd(rangeEnd)) out.text('<open ended>');
  else out.bytes(rangeEnd).text(')');
  if (key.length > 0 && Buffer.compare(prefixRangeEnd(key), rangeEnd) === 0) out.text(' (prefix ').bytes(key).text(')');
  out.line();
}

const openEnd = Buffer.from([0]);

/** Returns the keys to which a permission applies. */
function permissionRange({ flags }: Invocation, [first = '', end]: readonly string[]) {
  const [isPrefix, isFromKey] = [flags.isOn('prefix'), flags.isOn('from-key')];
  if (isPrefix && isFromKey && (first === '' || end === undefined)) {
    throw badArguments('--from-key and --prefix flags are mutually exclusive');
  }
  if (first === '') return { key: openEnd, rangeEnd: isPrefix || isFromKey ? openEnd : Buffer.alloc(0) };
  if (end !== undefined && (isPrefix || isFromKey)) {
    throw badUsage(`unexpected endkey argument with --${isPrefix ? 'prefix' : 'from-key'} flag`);
  }
  const key = Buffer.from(first);
  if (isPrefix) return { key, rangeEnd: prefixRangeEnd(key) };
  return { key, rangeEnd: isFromKey ? openEnd : Buffer.from(end ?? '') };
}

export async function grantPermission(invocation: Invocation): Promise<void> {
  const [name, type, ...keys] = invocation.args;
  if (name === undefined || type === undefined || keys.length === 0) {
    throw badUsage('role grant command requires role name, permission type, and key [endkey] as its argument');
  }
  const permType = (PermissionType as Readonly<Record<string, number>>)[type.toUpperCase()];
  if (permType === undefined) throw badArguments(`invalid permission type: ${type}`, { reason: 'ctl/permission' });
  const perm = authpb.Permission.create({ permType, ...permissionRange(invocation, keys) });
  await changeAccess(invocation, RoleGrantPermission, { name, perm }, `Role ${name} updated`);
}

export async function revokePermission(invocation: Invocation): Promise<void> {
  const [role, ...keys] = invocation.args;
  const [first] = keys;
  if (role === undefined || first === undefined) {
    throw badUsage('role revoke-permission command requires role name and key [endkey] as its argument');
  }
  const { key, rangeEnd } = permissionRange(invocation, keys);
  const end = isOpenEnd(rangeEnd) ? '<open ended>' : `${Buffer.from(rangeEnd)})`;
  const what = rangeEnd.length === 0 ? `key ${first}` : `range [${first}, ${end}`;
  const sentence = `Permission of ${what} is revoked from role ${role}`;
  await changeAccess(invocation, RoleRevokePermission, { role, key, rangeEnd }, sentence);
}

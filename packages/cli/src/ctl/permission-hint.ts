import { prefixRangeEnd, services } from '@quorate/api';
import type { Client, ConnectOptions } from '@quorate/client';
import { printable, shellWord } from '@quorate/text-formats';

const { Range, Put, DeleteRange } = services.KV.methods;
const rolesTimeoutMs = 1_000;

interface KeyRequest {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
}

/** Returns the commands that permit a rejected request, or undefined if the request has no single range of keys. */
export async function permissionHint(
  client: Client,
  { credentials }: ConnectOptions,
  path: string,
  request: object,
): Promise<string | undefined> {
  const user = credentials !== undefined && 'user' in credentials ? credentials.user : undefined;
  const grantRole = (role: string): string => `user grant-role ${shellWord(user ?? 'USER')} ${role}`;
  if (/\.(?:Auth|Cluster|Maintenance)\//.test(path))
    return `This needs the role root. An administrator can run: ${grantRole('root')}`;
  if (![Range, Put, DeleteRange].some((method) => method.path === path)) return undefined;
  const roles =
    user === undefined ? [] : await client.auth.rolesOf(user, { timeoutMs: rolesTimeoutMs }).catch(() => []);
  const access = path === Range.path ? 'read' : 'readwrite';
  const grant = `role grant-permission ${shellWord(roles[0] ?? 'ROLE')} ${access} ${rangeWords(request as KeyRequest)}`;
  if (roles.length === 0) return `The user needs a role. An administrator can run: ${grant}, and ${grantRole('ROLE')}`;
  return `The roles of the user (${printable(roles.join(', '))}) do not permit this. An administrator can run: ${grant}`;
}

function rangeWords({ key, rangeEnd = new Uint8Array(0) }: KeyRequest): string {
  const [first, end] = [Buffer.from(key).toString(), Buffer.from(rangeEnd).toString()];
  if (end === '') return shellWord(first);
  if (end === '\0') return `${shellWord(first === '\0' ? '' : first)} --from-key`;
  return `${shellWord(first)} ${Buffer.compare(prefixRangeEnd(key), rangeEnd) === 0 ? '--prefix' : shellWord(end)}`;
}

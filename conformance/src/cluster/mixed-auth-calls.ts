import type { CallResult } from '../grpc/connection.ts';
import type { Message } from '../grpc/services.ts';
import type { ClusterMember } from '../support/cluster-member.ts';

export const CALL_TIMEOUT_MS = 8000;

export async function callOrThrow(
  member: ClusterMember,
  method: string,
  request: Message,
  token?: string,
): Promise<Message> {
  const result = await call(member, method, request, token);
  if (!result.ok) throw new Error(`${method} at ${member.name}: ${result.details}`);
  return result.message;
}

export function call(member: ClusterMember, method: string, request: Message, token?: string): Promise<CallResult> {
  const metadata: Record<string, string> = token === undefined ? {} : { token };
  return member.connection.unary(method, request, { timeoutMs: CALL_TIMEOUT_MS, metadata });
}

/** Returns a token of a user. */
export async function authenticate(member: ClusterMember, name: string): Promise<string> {
  return String((await callOrThrow(member, 'Auth.Authenticate', { name, password: `${name}-password` })).token);
}

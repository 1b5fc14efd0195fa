import assert from 'node:assert/strict';
import { type Machine, TIMEOUT_MS } from '../autopilot/machine.ts';
import type { Message } from '../grpc/services.ts';

/** Returns the response to a request that must succeed. */
export async function request(machine: Machine, method: string, message: Message = {}): Promise<Message> {
  const result = await machine.call(method, message, TIMEOUT_MS);
  return result.ok ? result.message : assert.fail(`${method} at ${machine.name}: ${result.code} ${result.details}`);
}

export async function revisionOf(machine: Machine): Promise<number> {
  const { header } = await request(machine, 'KV.Range', { key: Buffer.from('key') });
  return Number((header as Message).revision);
}

/** Sets the key `key`, which the scenarios look for in restores, and returns the revision. */
export async function write(machine: Machine, value: string): Promise<number> {
  await machine.put('key', value);
  return revisionOf(machine);
}

export async function addUser(machine: Machine, name: string): Promise<void> {
  await request(machine, 'Auth.UserAdd', { name, options: { no_password: true } });
}

export async function usersOf(machine: Machine): Promise<string[]> {
  return (await request(machine, 'Auth.UserList')).users as string[];
}

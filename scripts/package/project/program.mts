import { services } from '@quorate/api';
import type { Database } from '@quorate/bbolt';
import { openDatabase } from '@quorate/bbolt/node';
import {
  compare,
  connect,
  json,
  type KeySpace,
  type KeyValue,
  type Lock,
  op,
  type StandardSchema,
  storedJson,
} from '@quorate/client';
import type { RawNode } from '@quorate/raft';
import { startTestCluster } from '@quorate/testing';
import { type QuorateOptions, type RunningMember, startQuorate } from 'quorate';
import { type Backup, startBackup } from 'quorate/backup';
import { quorateVersion } from 'quorate/version';

const options: QuorateOptions = { inMemory: true };
const member: RunningMember = await startQuorate(options);
export const urls: readonly string[] = member.clientUrls;
export const version: string = quorateVersion;
// @ts-expect-error: the types are not `any`.
export const wrong: number = member.clientUrls;

export const database: Promise<Database> = openDatabase('my.db');
export const method: string = services.KV.methods.Put.path;
export const state = (node: RawNode): boolean => node.hasReady();

const client = connect(member.clientUrls);
export const backup: Promise<Backup> = startBackup({ client, to: 'backup' });
export const text: string | undefined = (await client.get('a'))?.value;
export const users = client.namespace('users/', json<{ readonly name: string }>());
export const ann: KeyValue<{ readonly name: string }> | undefined = await users.get('ann');
// @ts-expect-error: the value has another type.
export const invalid = users.put('ann', 'Ann');
const result = await users
  .transaction()
  .if(compare.missing('ann'))
  .do(op.put('ann', { name: 'Ann' }), op.get('ann'))
  .else(op.delete('ann'))
  .commit();
// The type of the results follows the operations.
export const outcome: string | number = result.succeeded
  ? (result.results[1]?.value.name ?? '')
  : result.results[0].deleted;
declare const price: StandardSchema<
  { readonly euros: number },
  { readonly cents: number; readonly tax?: 'low' | 'full' }
>;
const prices = client.namespace('prices/', json(price));
await prices.put('tea', { cents: 150 });
await prices.withValues(storedJson(price)).put('tea', { cents: 150, tax: 'low' });
await prices.updateStored('tea', (stored = { cents: 0 }) => ({ cents: stored.cents + 1 }));
await prices.updateStored('tea', (stored = { cents: 0 }) => ({ ...stored, tax: 'low' }));
await prices
  .transaction()
  .do(op.put('tea', { cents: 1 }))
  .commit();
// @ts-expect-error: the stored form has no euros.
await prices.updateStored('tea', () => ({ euros: 1 }));
await users.updateStored('ann', (user) => ({ name: user?.name ?? '' }));
export const annotated: KeySpace<{ readonly euros: number }> = prices;
export const token = (lock: Lock): number => lock.token;
for await (const event of client.watch({ prefix: 'a' })) {
  const value: string = event.type === 'put' ? event.current.value : event.key;
  if (value !== '') break;
}
export const cluster = startTestCluster({ members: 3 });

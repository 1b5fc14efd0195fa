import { etcdserverpb } from '@quorate/api';
import { CodedError, emptyBytes, latin1ToBytes, SeededRandom, silentLogger } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { createMemoryBackend } from '@quorate/storage';
import { MvccStore, type StoreDeps, type StoreOptions } from '../store.ts';

/** The new values by their keys. `null` deletes a key. */
export type Changes = Readonly<Record<string, string | null>>;

/** Returns an empty store in memory. Its time stands still, and its slices run by themselves. */
export function createStore(options: StoreOptions = {}, more: Partial<StoreDeps> = {}) {
  const clock = new ManualClock({ turns: 'automatic' });
  const backend = createMemoryBackend({ clock });
  const deps = { backend, clock, random: new SeededRandom(1), logger: silentLogger, ...more };
  const store = new MvccStore(deps, options);
  /** Makes changes in the open transaction. */
  const change = (changes: Changes, lease = 0n) => {
    for (const [name, value] of Object.entries(changes)) {
      const key = latin1ToBytes(name);
      if (value === null) store.deleteRange(key, emptyBytes, false);
      else store.putRequest(etcdserverpb.PutRequest.create({ key, value: latin1ToBytes(value), lease }));
    }
  };
  /** Makes changes in a transaction of their own. */
  const write = (changes: Changes, lease = 0n) => {
    store.begin();
    change(changes, lease);
    return store.end();
  };
  /** Lets the backend report that it has a damaged page. */
  const reportDamage = () => Object.assign(backend, { protection: { damagedPages: [1] } });
  return { clock, backend, deps, store, change, write, reportDamage };
}

export const keyAt = (i: number): string => `k${String(i).padStart(4, '0')}`;

/** Returns changes of the keys from `k0000` on. */
export function numberedKeys(count: number, valueAt: (i: number) => string | null = () => 'v'): Changes {
  return Object.fromEntries(Array.from({ length: count }, (_, i) => [keyAt(i), valueAt(i)]));
}

/** Returns a request for all keys that begin with `k`. */
export function rangeOfAll(init: Partial<etcdserverpb.RangeRequest> = {}): etcdserverpb.RangeRequest {
  return etcdserverpb.RangeRequest.create({ key: latin1ToBytes('k'), rangeEnd: latin1ToBytes('l'), ...init });
}

export function throwDamage(): never {
  throw new CodedError('bbolt/corrupt', 'damaged');
}

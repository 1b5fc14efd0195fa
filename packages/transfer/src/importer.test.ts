import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Destination, Importer, type KeyRecord, LeaseTtls, type StoredKey } from './index.ts';
import { readAll } from './testing/read-all.ts';

const missing = new Error('requested lease not found');
const newLease = 99n;

/** Imports a key of each lease into a cluster in which some leases end just before each write. */
async function importKeys(leases: readonly bigint[], ending: readonly bigint[]) {
  const alive = new Set(leases);
  let granted = newLease - 1n;
  const written: StoredKey[] = [];
  const destination: Destination = {
    ttls: new LeaseTtls(async (id) => (alive.has(id) ? 60 : 0)),
    read: async (keys) => keys.map(() => undefined),
    async write(keys) {
      for (const id of ending) alive.delete(id);
      if (keys.some(({ lease }) => !alive.has(lease))) throw missing;
      written.push(...keys);
    },
    grant: async () => {
      alive.add(++granted);
      return granted;
    },
    clusterId: async () => 1n,
    leaseAt: async () => 0n,
    isTooLarge: () => false,
    isLeaseMissing: (error) => error === missing,
  };
  async function* records(): AsyncGenerator<KeyRecord> {
    for (const id of leases) {
      const key = Uint8Array.of(Number(id));
      yield { key, value: key, lease: { id: id.toString(16), ttlSeconds: 60 } };
    }
  }
  const importer = new Importer(destination, { isDryRun: false, originalLeases: 'trusted' });
  await importer.run(records());
  return { leases: written.map(({ lease }) => lease), warnings: importer.warnings.messages() };
}

test('a key whose original lease ends during the import gets a new lease', async () => {
  const { leases, warnings } = await importKeys([1n, 2n], [1n]);
  assert.deepEqual(leases, [newLease, 2n]);
  assert.match(warnings.join(), /^the cluster does not have the original lease of 1 key/);
});

test('an import replaces a new lease that ends too, but not for ever', async () => {
  assert.deepEqual((await importKeys([1n], [1n, newLease])).leases, [newLease + 1n]);
  await assert.rejects(importKeys([1n], [1n, newLease, newLease + 1n, newLease + 2n]), missing);
});

test('an origin of another form is rejected with its line', async () => {
  await assert.rejects(readAll('\n{"key":"a","value":"","lease":"7","ttl":5,"origin":"a@0"}'), /line 2: origin must/);
});

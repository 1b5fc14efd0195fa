import { createHash } from 'node:crypto';
import { setImmediate, setTimeout } from 'node:timers/promises';
import { startReplica } from '@quorate/replica';
import { serve } from './serve.ts';

const recordBytes = 50_000;
const records = new Map<number, Buffer>();
const machine = {
  apply: (record: Buffer) => void records.set(record.readUInt32BE(), record),
  snapshot: () => records.values(),
  async restore(saved: AsyncIterable<Buffer>) {
    records.clear();
    for await (const record of saved) machine.apply(record);
  },
};
const replica = await startReplica({ ...JSON.parse(process.argv[2] ?? ''), machine });

function put(key: number): Promise<unknown> {
  const record = Buffer.alloc(recordBytes, String(Math.random()));
  record.writeUInt32BE(key);
  return replica.propose(record, { timeoutMs: 60_000 });
}

const actions = serve({
  status: () => ({
    ...replica.status(),
    peakBytes: 1024 * process.resourceUsage().maxRSS,
    stateBytes: records.size * recordBytes,
  }),
  async fill(bytes: number) {
    for (let key = 0; key < bytes / recordBytes;) await Promise.all(Array.from({ length: 20 }, () => put(key++)));
  },
  /** Replaces records while the member joins, and returns the time of the slowest command. */
  async add(id: number, url: string) {
    const added = replica.addMember(id, url).then(() => true);
    let slowestMs = 0;
    for (let key = 0; !(await Promise.race([added, setTimeout(20)])); key++) {
      const sinceMs = performance.now();
      await put(key % records.size);
      slowestMs = Math.max(slowestMs, performance.now() - sinceMs);
    }
    return slowestMs;
  },
  async digest() {
    const hash = createHash('sha1');
    for (const record of await replica.read(() => [...records.values()])) await setImmediate(hash.update(record));
    return hash.digest('hex');
  },
});
export type LargeActions = typeof actions;

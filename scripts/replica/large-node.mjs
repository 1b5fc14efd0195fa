// A node with a large state, for large-state.mjs. Each message of the parent calls one of `actions`.
import { createHash } from 'node:crypto';
import { setImmediate, setTimeout } from 'node:timers/promises';
import { startReplica } from '@quorate/replica';

const recordBytes = 50_000;
/** @type {Map<number, Buffer>} */
const records = new Map();
const machine = {
  apply(/** @type {Buffer} */ record) {
    records.set(record.readUInt32BE(), record);
  },
  snapshot: () => records.values(),
  async restore(/** @type {AsyncIterable<Buffer>} */ saved) {
    records.clear();
    for await (const record of saved) machine.apply(record);
  },
};
const replica = await startReplica({ ...JSON.parse(process.argv[2]), machine });

/** @param {number} key */
function put(key) {
  const record = Buffer.alloc(recordBytes, String(Math.random()));
  record.writeUInt32BE(key);
  return replica.propose(record, { timeoutMs: 60_000 });
}

const actions = {
  status: () => ({
    ...replica.status(),
    peakBytes: 1024 * process.resourceUsage().maxRSS,
    stateBytes: records.size * recordBytes,
  }),
  async fill(/** @type {number} */ bytes) {
    for (let key = 0; key < bytes / recordBytes; ) await Promise.all(Array.from({ length: 20 }, () => put(key++)));
  },
  /** Replaces records meanwhile. @returns the time of the slowest command */
  async add(/** @type {{ id: number, url: string }} */ { id, url }) {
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
};
process.on('message', async (/** @type {[string, unknown]} */ [name, argument]) =>
  process.send?.([await actions[name](argument)]),
);

// One node of the replica library: node.js INDEX ADDRESSES DIRECTORY [json]
// It answers each line of JSON on standard input: a load with its figures, and null with its status.
import { createInterface } from 'node:readline';
import { startReplica } from '@quorate/replica';

export interface Load {
  readonly bytes: number;
  readonly inFlight: number;
  readonly durationMs: number;
}

export interface Figures {
  readonly commands: number;
  readonly perSecond: number;
  readonly p99Ms: number;
}

const [id = '', addresses = '', dataDir = '', codec] = process.argv.slice(2);
let count = 0;
const machine = { apply: (_: unknown) => ++count, snapshot: () => count, restore: (saved: number) => (count = saved) };
const replica = await startReplica({ id, peers: Object.fromEntries(addresses.split(',').entries()), dataDir, machine });

async function run({ bytes, inFlight, durationMs }: Load): Promise<Figures> {
  const command = codec === 'json' ? { text: 'x'.repeat(bytes - '{"text":""}'.length) } : Buffer.alloc(bytes);
  const latencies: number[] = [];
  const beganMs = performance.now();
  const work = async () => {
    for (let sinceMs = beganMs; sinceMs - beganMs < durationMs;) {
      await replica.propose(command);
      const nowMs = performance.now();
      latencies.push(nowMs - sinceMs);
      sinceMs = nowMs;
    }
  };
  await Promise.all(Array.from({ length: inFlight }, work));
  const commands = latencies.length;
  const perSecond = (1000 * commands) / (performance.now() - beganMs);
  return { commands, perSecond, p99Ms: Float64Array.from(latencies).sort()[Math.floor(0.99 * commands)] as number };
}

for await (const line of createInterface({ input: process.stdin })) {
  const load = JSON.parse(line) as Load | null;
  console.log(
    JSON.stringify(load === null ? { isLeader: replica.status().role === 'leader', count } : await run(load)),
  );
}
await replica.stop();

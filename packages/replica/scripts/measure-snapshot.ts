// Measures how long a snapshot of a large state blocks the event loop, and how long commands wait for it. The times are
// processor times of the main thread, so other programs do not count. The argument is the number of records.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from '@quorate/harness';
import { startReplica } from '@quorate/replica';

export interface Account {
  id: number;
  name: string;
  cents: number;
  tags: string[];
}

const count = Number(process.argv[2] ?? 1_000_000);
const accounts: Map<number, Account> = new Map();
for (let id = 0; id < count; id++) accounts.set(id, { id, name: `account-${id}`, cents: 0, tags: ['a', 'b'] });
const machine = {
  apply: (id: number) => (accounts.get(id) as Account).cents++,
  snapshot: () => accounts.values(),
  async restore(records: AsyncIterable<Account>) {
    accounts.clear();
    for await (const account of records) accounts.set(account.id, account);
  },
};

function threadMs() {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}

const folder = mkdtempSync(join(tmpdir(), 'replica-snapshot-'));
try {
  const peers = { 1: `127.0.0.1:${(await freePorts(1))[0]}` };
  await using replica = await startReplica({ id: 1, peers, dataDir: join(folder, 'data'), machine });
  await replica.propose(0);
  for (let round = 0; round < 2; round++) {
    let [isSaved, waitMsMax, blockMsMax, turnMs] = [false, 0, 0, threadMs()];
    const timer = setInterval(() => {
      blockMsMax = Math.max(blockMsMax, threadMs() - turnMs);
      turnMs = threadMs();
    }, 1);
    const saving = replica.backup(join(folder, 'backup')).finally(() => {
      isSaved = true;
    });
    while (!isSaved) {
      const startMs = threadMs();
      await replica.propose(count - 1, { timeoutMs: Infinity });
      waitMsMax = Math.max(waitMsMax, threadMs() - startMs);
    }
    await saving;
    clearInterval(timer);
    console.log(`longest block ${Math.round(blockMsMax)} ms, longest command ${Math.round(waitMsMax)} ms`);
  }
} finally {
  rmSync(folder, { recursive: true });
}

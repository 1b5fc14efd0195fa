// A queue whose jobs survive their workers. Start `node job-queue.mjs 1`, and the same with 2 and 3.
// Each line that you type is a job. If you kill a process during a job, another one takes it over.
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { startReplica } from 'quorate/replica';

const claimMs = 5000;
const jobs = new Map();
const findFree = (nowMs) => [...jobs.values()].find((job) => job.claimedUntilMs <= nowMs);
const machine = {
  apply(command, position) {
    if (command.type === 'add') jobs.set(position, { id: position, text: command.text, claimedUntilMs: 0 });
    if (command.type === 'finish') jobs.delete(command.id);
    // The time is in the command, so that all nodes use the same one.
    const job = command.type === 'claim' ? findFree(command.nowMs) : undefined;
    // A snapshot may still need the old object.
    if (job) jobs.set(job.id, { ...job, claimedUntilMs: command.nowMs + claimMs });
    return job;
  },
  snapshot: () => jobs.values(),
  async restore(records) {
    jobs.clear();
    for await (const job of records) jobs.set(job.id, job);
  },
};

const id = process.argv[2];
const peers = { 1: '127.0.0.1:7001', 2: '127.0.0.1:7002', 3: '127.0.0.1:7003' };
const replica = await startReplica({ id, peers, dataDir: `jobs-${id}`, machine });
const propose = (command) => replica.propose(command, { timeoutMs: Infinity });

createInterface({ input: process.stdin }).on('line', (text) => propose({ type: 'add', text }));

for (;;) {
  const job = findFree(Date.now()) && (await propose({ type: 'claim', nowMs: Date.now() }));
  if (!job) {
    await sleep(100);
    continue;
  }
  console.log(`started ${job.text}`);
  await sleep(1000);
  await propose({ type: 'finish', id: job.id });
  console.log(`finished ${job.text}`);
}

import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { setTimeout } from 'node:timers/promises';
import { etcdserverpb } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import type { Figure } from './cases.ts';
import { type CountedDisk, diskOf, mountOwnDisk } from './counted-disk.ts';
import { connect } from './loads.ts';
import { formatRow, heading, Samples } from './rows.ts';
import { type Server, type ServerKind, startCluster } from './servers.ts';

interface QuietCase {
  readonly name: string;
  readonly size: number;
  /** A case with flags runs only Quorate. */
  readonly flags?: readonly string[];
  /** The database is large, and has free pages all over the file. */
  readonly isAged?: true;
}

export const quietCases: readonly QuietCase[] = [
  { name: 'one', size: 1 },
  { name: 'one-aged', size: 1, isAged: true },
  { name: 'three', size: 3 },
  { name: 'one-autopilot', size: 1, flags: ['--autopilot'] },
  { name: 'three-autopilot', size: 3, flags: ['--autopilot'] },
];

export interface QuietOptions {
  /** The length of each measurement, and of the time before it. */
  readonly seconds: number;
  readonly putsPerSecond: number;
  /** The members use the device of this directory instead of loop devices. */
  readonly directory: string | undefined;
}

/** A running cluster with its client. */
interface Subject {
  readonly name: string;
  readonly kind: ServerKind;
  readonly members: readonly Server[];
  readonly disks: readonly CountedDisk[];
  prepare(): Promise<void>;
  put(): Promise<unknown>;
  stop(): Promise<void>;
}

const value = new Uint8Array(500).fill(0x78);
const keys = 1_000;
/** A member gets this number of puts in its first ten minutes at this load, while V8 compiles its code. */
const warmUpPuts = 6_000;
const agedKeys = 200_000;
const keysPerTxn = 100;
const secondsPerDay = 86_400;
const floorFlags = ['--commit-interval-ms=5000'];

/** Measures the processor time and the written bytes of a member with a few puts a second, and of an idle member. */
export async function compareQuietMembers(
  kinds: readonly ServerKind[],
  cases: readonly QuietCase[],
  options: QuietOptions,
): Promise<void> {
  const { directory } = options;
  const runs = cases.flatMap((one) =>
    kinds.filter((kind) => kind === 'quorate' || one.flags === undefined).map((kind) => ({ ...one, kind })),
  );
  // Without an exit event, the loop devices would stay mounted.
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(130));
  const probe = directory === undefined ? mountOwnDisk() : undefined;
  probe?.close();
  const shared = probe === undefined ? (directory ?? tmpdir()) : undefined;
  console.log(describeCounting(shared));
  const samples = new Samples();
  // The writes to a shared device belong to one cluster only while no other cluster runs.
  for (const group of shared === undefined ? [runs] : runs.map((run) => [run])) {
    const subjects: Subject[] = [];
    try {
      for (const run of group) subjects.push(await startSubject(run, shared));
      await Promise.all(subjects.map(warmUp));
      const measured = subjects.map((subject, i) => measure(subject, options, i / subjects.length));
      for (const [i, figures] of (await Promise.all(measured)).entries())
        for (const figure of figures) samples.add((subjects[i] as Subject).kind, figure);
    } finally {
      for (const subject of subjects) await subject.stop();
    }
  }
  console.log([heading(), ...samples.rows().map(formatRow)].join('\n'));
}

function describeCounting(shared: string | undefined): string {
  if (shared === undefined) return 'Each member has its own loop device with ext4, and all clusters run at once.';
  if (diskOf(shared) === undefined) return `${shared} is not on a block device, so the written bytes are left out.`;
  return `The written bytes include those of other programs on the device of ${shared}.`;
}

/** @param shared the directory for all members; without it, each member gets a loop device */
async function startSubject(run: QuietCase & { kind: ServerKind }, shared: string | undefined): Promise<Subject> {
  const { name, kind, size, flags = kind === 'floor' ? floorFlags : [] } = run;
  const found = shared === undefined ? Array.from({ length: size }, mountOwnDisk) : [diskOf(shared)];
  const disks = found.filter((disk) => disk !== undefined);
  if (shared === undefined && disks.length < size) throw new Error('too few loop devices are free; use --directory');
  const directoryOf = (member: number) => mkdtempSync(`${shared ?? disks[member]?.directory}/quorate-bench-`);
  const { members, stop } = await startCluster(kind, size, { isSecure: false, flags, directoryOf });
  const client = connect((members[0] as Server).port);
  let puts = 0;
  const put = () => {
    const request = etcdserverpb.PutRequest.create({ key: utf8ToBytes(`quiet/${puts++ % keys}`), value });
    return client.unary('/etcdserverpb.KV/Put', etcdserverpb.PutRequest.encode(request));
  };
  const stopAll = async () => {
    client.close();
    await stop();
    for (const disk of disks) disk.close();
  };
  const prepare = async () => (run.isAged ? age(client) : undefined);
  return { name, kind, members, disks, prepare, put, stop: stopAll };
}

/** Writes each key, overwrites runs of keys all over the file, and compacts the history. */
async function age(client: ReturnType<typeof connect>): Promise<void> {
  const { CompactionRequest, PutRequest, RequestOp, TxnRequest, TxnResponse } = etcdserverpb;
  let revision = 0;
  for (const step of [keysPerTxn, 2 * keysPerTxn, 3 * keysPerTxn]) {
    for (let first = 0; first < agedKeys; first += step) {
      const success = Array.from({ length: keysPerTxn }, (_, i) =>
        RequestOp.create({ requestPut: PutRequest.create({ key: utf8ToBytes(`aged/${first + i}`), value }) }),
      );
      const response = await client.unary('/etcdserverpb.KV/Txn', TxnRequest.encode(TxnRequest.create({ success })));
      revision = TxnResponse.decode(response).header?.revision ?? 0;
    }
  }
  const compaction = CompactionRequest.create({ revision, physical: true });
  await client.unary('/etcdserverpb.KV/Compact', CompactionRequest.encode(compaction));
}

async function warmUp(subject: Subject): Promise<void> {
  await subject.prepare();
  for (let i = 0; i < warmUpPuts; i++) await subject.put();
  for (const disk of subject.disks) disk.flush();
}

/** @param offset the share of the time between two puts by which this cluster is later than the first one */
async function measure(subject: Subject, options: QuietOptions, offset: number): Promise<Figure[]> {
  const { seconds, putsPerSecond } = options;
  await setTimeout((offset * 1000) / putsPerSecond);
  return [
    ...(await measurePhase(subject, 'puts', () => putSlowly(subject, options))),
    ...(await measurePhase(subject, 'idle', () => setTimeout(seconds * 1000))),
  ];
}

/** `callAtRate` polls, which would take more processor time than the members. */
async function putSlowly(subject: Subject, { seconds, putsPerSecond }: QuietOptions): Promise<void> {
  const startMs = performance.now();
  for (let sent = 1; sent <= seconds * putsPerSecond; sent++) {
    await subject.put();
    await setTimeout(Math.max(0, startMs + (sent * 1000) / putsPerSecond - performance.now()));
  }
}

/** Runs the phase twice, and returns the mean figures of a member in the second run. */
async function measurePhase(subject: Subject, phase: string, run: () => Promise<void>): Promise<Figure[]> {
  const { members, disks } = subject;
  const read = () => ({
    timeMs: performance.now(),
    cpuMs: members.reduce((sum, member) => sum + member.usage().cpuMs, 0),
    bytes: disks.reduce((sum, disk) => sum + disk.writtenBytes(), 0),
  });
  await run();
  const before = read();
  await run();
  const after = read();
  const memberMs = (after.timeMs - before.timeMs) * members.length;
  const name = `${subject.name} ${phase}`;
  const cpu: Figure = {
    name: `${name} cpu`,
    value: (100 * (after.cpuMs - before.cpuMs)) / memberMs,
    unit: '% of a core',
  };
  const bytesPerDay = ((after.bytes - before.bytes) / memberMs) * 1000 * secondsPerDay;
  return disks.length === 0 ? [cpu] : [{ name: `${name} written`, value: bytesPerDay / 1e9, unit: 'GB a day' }, cpu];
}

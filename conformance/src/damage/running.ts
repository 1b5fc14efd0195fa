import { closeSync, existsSync, openSync, writeSync } from 'node:fs';
import { SeededRandom } from '@quorate/base';
import { waitUntil } from '@quorate/harness';
import { startQuorate } from 'quorate';
import { RandomChoices } from '../support/random-choices.ts';
import type { Patch } from './damages.ts';
import { type Files, type Fixture, placeOf } from './fixtures.ts';
import type { Machine } from './machine.ts';
import { startEtcd } from './real-etcd.ts';
import { type Call, clientOf, type Keys, readKeys, rootPassword, type Workload } from './workload.ts';

/** One of these follows the damage, and may meet it. */
export const actions = ['a range', 'a snapshot', 'a compaction', 'a defragmentation', 'the scrubber'] as const;

/** What happens to a running server. */
export interface Script {
  readonly seed: number;
  readonly patches: readonly Patch[];
  readonly action: (typeof actions)[number];
}

export interface Exercised {
  /** The writes that the server has acknowledged. */
  readonly workload: Workload;
  /** The keys that the server has returned after the damage. */
  readonly keys: Keys;
  /** One range has returned all keys. */
  readonly isComplete: boolean;
  /** The reason why the server has ended by itself. */
  readonly failure: string | undefined;
}

interface Subject {
  readonly url: string;
  failure(): string | undefined;
  damage(patch: Patch): void;
  /** Resolves when the scrubber has read the files. */
  scrub(): Promise<unknown>;
}

const waitMsMax = 5000;
const pollMs = 10;
const ignore = () => undefined;

/** Runs a whole member within this process, and leaves the disk of the machine as after a kill. */
export async function exerciseQuorate(machine: Machine, fixture: Fixture, script: Script): Promise<Exercised> {
  let failure: string | undefined;
  const onFatal = (error: unknown) => {
    failure ??= String(error);
  };
  const flags = { ...machine.flags, ...(script.action === 'the scrubber' && { 'scrub-interval': '50ms' }) };
  const { disk } = machine;
  // An assertion in a timer of the member would end its process.
  process.on('uncaughtException', onFatal);
  const member = await startQuorate({ disk, flags, onFatal, quiet: true });
  const url = member.clientUrls[0] as string;
  const scrubbedBytes = async () =>
    Number(/^quorate_scrub_read_bytes_total (.*)/m.exec(await (await fetch(`${url}/metrics`)).text())?.[1]);
  const scrub = async () => {
    const before = await scrubbedBytes();
    const goal = before + 2 * [...fixture.files.values()].reduce((sum, { length }) => sum + length, 0);
    // The counter begins again with each start of the member.
    const isDone = async () => failure !== undefined || scrubbedBytes().then((bytes) => bytes < before || bytes > goal);
    await waitUntil('a pass of the scrubber', waitMsMax, isDone, pollMs);
  };
  const damage = ({ path, position, bytes }: Patch) => disk.damage(machine.placeOf(path), position, bytes);
  try {
    return await exercise({ url, failure: () => failure, damage, scrub }, fixture, script);
  } finally {
    disk.stop();
    await member.stop({ graceful: false }).catch(ignore);
    disk.crash(new SeededRandom(1), 'process');
    process.off('uncaughtException', onFatal);
  }
}

/** Runs etcd, and leaves its directory as after a kill. */
export async function exerciseEtcd(fixture: Fixture, files: Files, script: Script): Promise<Exercised> {
  const server = await startEtcd(fixture, files);
  const damage = ({ path, position, bytes }: Patch) => {
    const file = openSync(placeOf(fixture, fixture.options.dataDir, path), 'r+');
    writeSync(file, bytes, 0, bytes.length, position);
    closeSync(file);
  };
  const failure = () => (server.child.exit === undefined ? undefined : `etcd exits with ${server.child.exit}`);
  const subject = { url: server.clientUrl, failure, damage, scrub: async () => {} };
  // etcd may have purged a file at its start.
  const patches = script.patches.filter(({ path }) => existsSync(placeOf(fixture, fixture.options.dataDir, path)));
  return exercise(subject, fixture, { ...script, patches }).finally(() => server.kill());
}

async function exercise(subject: Subject, fixture: Fixture, { seed, patches, action }: Script): Promise<Exercised> {
  const workload = fixture.workload.fork(new RandomChoices(new SeededRandom(seed)));
  const logIn = () => clientOf(subject.url, fixture.hasAuth ? rootPassword : undefined);
  const call = await logIn();
  await workload.run(call, 10);
  for (const patch of patches) subject.damage(patch);
  const requests = {
    'a range': () => readKeys(call),
    'a snapshot': () => call('maintenance/snapshot', {}),
    'a compaction': () => call('kv/compaction', { revision: workload.revision, physical: true }),
    'a defragmentation': () => call('maintenance/defragment', {}),
    'the scrubber': subject.scrub,
  };
  await requests[action]().catch(ignore);
  /** A member that heals starts again, and forgets its tokens. */
  const whenServing = async <Result>(work: (call: Call) => Promise<Result>): Promise<Result | undefined> => {
    const answers = async () =>
      subject.failure() !== undefined || (await fetch(`${subject.url}/version`).catch(ignore))?.ok === true;
    await waitUntil('the server to answer', waitMsMax, answers, pollMs).catch(ignore);
    return subject.failure() === undefined ? logIn().then(work).catch(ignore) : undefined;
  };
  await whenServing((again) => workload.run(again, 5));
  const all = (await whenServing(readKeys)) ?? (await whenServing(readKeys));
  const keys = all ?? (await whenServing((again) => readEach(again, workload.keysAt(Infinity).keys())));
  return { workload, keys: keys ?? new Map(), isComplete: all !== undefined, failure: subject.failure() };
}

async function readEach(call: Call, names: Iterable<string>): Promise<Keys> {
  const keys = new Map<string, string>();
  for (const name of names) {
    const response = await call<{ kvs?: [{ value: string }] }>('kv/range', { key: btoa(name) }).catch(ignore);
    if (response?.kvs !== undefined) keys.set(name, atob(response.kvs[0].value));
  }
  return keys;
}

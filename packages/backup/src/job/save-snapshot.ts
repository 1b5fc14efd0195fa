import { type Descent, services } from '@quorate/api';
import { crc32c } from '@quorate/base';
import type { Snapshot } from '../catalog/timeline.ts';
import { snapshotName } from '../format/names.ts';
import { SnapshotDescent } from '../format/snapshot-descent.ts';
import { databaseOf } from '../format/snapshot-digest.ts';
import { usersIdOf } from '../format/users.ts';
import type { RunClock } from './clocks.ts';
import type { JobContext } from './contract.ts';
import { readMembers, type Session } from './session.ts';
import type { EqualPolls, UserPoller } from './user-poller.ts';

const { Snapshot: SnapshotMethod } = services.Maintenance.methods;

/** A snapshot fails when it makes no progress for this time. */
const silenceMs = 120_000;
/** No poll has this checksum, so another snapshot follows. */
const unknownUsers = '00000000';

export interface SnapshotProgress {
  readonly bytes: number;
  readonly totalBytes: number;
}

export interface SavedSnapshot extends Snapshot {
  readonly members: readonly string[];
  readonly checksum: number;
  readonly descent: Descent;
  /** The snapshot has the users of these polls. They are missing if the users changed when the snapshot began. */
  readonly polls: EqualPolls | undefined;
}

/** Streams a snapshot of the cluster into a timeline. */
export async function saveSnapshot(
  {
    client,
    clock,
    encoding,
    store,
    run,
    users: poller,
  }: JobContext & { readonly run: RunClock; readonly users: UserPoller },
  session: Session,
  timeline: string,
  onProgress: (progress: SnapshotProgress) => void,
): Promise<SavedSnapshot> {
  const before = await poller.poll(session);
  const { revision: low, members } = await readMembers(session);
  await session.checkStatus();
  const scope = session.scope.child();
  const responses = client.stream(SnapshotMethod, {}, { signal: scope.signal });
  const next = () => {
    const timer = clock.setTimer(silenceMs, () => scope.end(new Error('the member sends nothing')));
    return responses.next().finally(() => timer.cancel());
  };
  const search = new SnapshotDescent();
  let [received, bytes, checksum] = [0, 0, 0];
  async function* blobs(first: Awaited<ReturnType<typeof next>>): AsyncGenerator<Uint8Array> {
    for (let response = first; !response.done; response = await next()) {
      received += response.value.blob.length;
      onProgress({ bytes: received, totalBytes: received + response.value.remainingBytes });
      search.add(response.value.blob);
      yield response.value.blob;
    }
  }
  async function* checked(snapshot: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const digest = yield* databaseOf(encoding, snapshot);
    if (digest === undefined) throw new Error('the snapshot of the member does not match its checksum');
    await session.checkStatus();
    yield digest;
  }
  async function* counted(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      bytes += chunk.length;
      checksum = crc32c(checksum, chunk);
      yield chunk;
    }
  }
  try {
    const first = await next();
    const { revision: high, member, byMs: timeMs, job } = await session.checkHead();
    const runMs = run.next();
    // Another member may not have applied the revision of the first read.
    if (!members.has(member)) throw new Error('the client has moved to another member');
    const polls = (await poller.poll(session)) === before ? before : undefined;
    const users = polls?.read.checksum ?? unknownUsers;
    const fields = { low, high, timeMs, users, job, isEncrypted: encoding.keys !== '' };
    const name = snapshotName(timeline, fields);
    await store.write(name, counted(encoding.encrypt(checked(blobs(first)))));
    const span = polls && usersIdOf(polls.span);
    return {
      ...fields,
      name,
      bytes,
      checksum,
      runMs,
      isSuspect: false,
      members: [...members],
      span,
      polls,
      descent: search.descent,
    };
  } finally {
    scope.end(new Error('the snapshot has ended'));
    await responses.return();
  }
}

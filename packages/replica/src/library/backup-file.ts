import { parentOf, SequentialWriter } from '@quorate/base';
import type { SnapshotInfo } from './api.ts';
import type { NodeContext } from './node-context.ts';
import { ReplicaError, withCode } from './replica-error.ts';
import { infoOf, SnapshotStream } from './state/snapshot-stream.ts';
import type { UserStateMachine } from './state/user-state-machine.ts';
import type { StreamSnapshots } from './stream-snapshots.ts';

/** Writes the present state in the format of a snapshot. The file appears whole and durable, or stays as it was. */
export async function writeBackup(
  { deps: { random, disk }, user }: NodeContext,
  { state, policy }: { readonly state: UserStateMachine; readonly policy: StreamSnapshots },
  path: string,
  signal: AbortSignal | undefined,
): Promise<SnapshotInfo> {
  const take = () => ({ info: infoOf(state.cluster), stream: new SnapshotStream(user, state.cluster) });
  const { info, stream } = await user.waits.wait(policy.betweenEntries(take));
  const temporary = `${path}.${random.nextUint32()}.unfinished`;
  try {
    const file = await disk.open(temporary, { write: true, create: true, exclusive: true, mode: 0o600 });
    try {
      await SequentialWriter.run(file, 0, async (writer) => {
        for await (const chunk of stream.chunks()) {
          if (signal?.aborted)
            throw new ReplicaError('replica/aborted', 'the backup was aborted', { cause: signal.reason });
          await writer.append(chunk);
        }
      });
      await file.sync();
    } finally {
      await file.close();
    }
    await disk.rename(temporary, path);
    await disk.syncDirectory(parentOf(disk, path));
    return info;
  } catch (error) {
    await disk.remove(temporary).catch(() => {});
    throw withCode('replica/storage', error);
  } finally {
    stream.close();
  }
}

import { realpath } from 'node:fs/promises';
import { silentLogger } from '@quorate/base';
import { NodeClock, NodeDisk } from '@quorate/base/node';
import { findOwnLog } from '@quorate/recovery';
import { shellWord } from '@quorate/text-formats';
import { ExitError, exitCodes } from '../command-line/command.ts';
import { isOperational } from '../utl/failures.ts';

/** Rejects the database of a member as `--keep=FILE` if an intact log beside it has later writes. */
export async function checkKeptFile(path: string): Promise<void> {
  const deps = { disk: new NodeDisk(), clock: new NodeClock(), logger: silentLogger };
  const log = await realpath(path)
    .then((real) => findOwnLog(deps, real))
    .catch((error: unknown) => {
      // The plan reports such files, and names the writes that it loses.
      if (!isOperational(error)) throw error;
    });
  if (log?.hasLaterWrites !== true) return;
  throw new ExitError(
    exitCodes.failure,
    `${path} lacks the last writes, which the write-ahead log beside it has. To keep them, give --keep=${shellWord(log.layout.member)}. ` +
      'To drop them, copy the file to another directory first',
  );
}

import { loadTimelines, Succession, verify } from '@quorate/backup/parts';
import { ExitError, exitCodes, type Invocation } from '../command-line/command.ts';
import { jsonLine } from '../command-line/output.ts';
import { noteReplaced } from './histories.ts';
import { timelineOf, wantsJson, withSource, withTemporaryFile } from './source.ts';
import { loadUsersGaps, warnOfUsersGap } from './users-gaps.ts';

/** Prints a line for each snapshot that it has checked and for each gap, and fails if any has a problem. */
export function verifyBackup(invocation: Invocation): Promise<void> {
  const { flags, program } = invocation;
  const isJson = wantsJson(flags);
  return withSource(invocation, (source) =>
    withTemporaryFile(flags, async (path) => {
      let isWhole = true;
      const timelines = await loadTimelines(source, timelineOf(flags));
      for (const timeline of flags.isOn('all') ? timelines : new Succession(timelines).latest) {
        const gaps = (await loadUsersGaps(source, timeline)).flat();
        const last = gaps.at(-1);
        if (last !== undefined) warnOfUsersGap(source, timeline, last, gaps.length - 1);
      }
      const replaced = await noteReplaced(source, timelines);
      async function* verdicts() {
        // After a wipe, the last state of the earlier cluster is the one to restore.
        for (const timeline of flags.isOn('all') ? [] : replaced) yield* verify(source, [timeline], false, path);
        yield* verify(source, timelines, flags.isOn('all'), path);
      }
      for await (const verdict of verdicts()) {
        const { timeline, firstRevision, lastRevision, hashRevision, problem, warning } = verdict;
        const result =
          hashRevision === undefined
            ? 'ok by their checksums; the cluster has given no hash for them'
            : `ok, with the hash of the cluster at revision ${hashRevision}`;
        const text = `timeline ${timeline}, revisions ${firstRevision} to ${lastRevision}: ${problem ?? result}${warning ? `. Warning: ${warning}` : ''}`;
        source.endProgress();
        program.stdout.write(`${isJson ? jsonLine(verdict) : text}\n`);
        isWhole &&= problem === undefined;
      }
      if (!isWhole) throw new ExitError(exitCodes.failure, 'parts of the backup cannot be restored');
    }),
  );
}

import { type ClusterView, hashesDiffer, isFailure, metricsOf, type Observations } from '@quorate/doctor';
import { readIsAuthEnabled } from './authentication.ts';
import { catchUp } from './catch-up.ts';
import { hashMethodsOf } from './hashes.ts';
import { compareKeys } from './keys.ts';
import type { ReaderDeps } from './prober.ts';

interface CompareOptions {
  readonly hashes: Observations['hashes'];
  readonly isQuick: boolean;
  readonly isMoveRequested: boolean;
}

/** Compares the keys if the hashes do not tell enough, and the auth revisions if they seem to differ. */
export async function compareMembers(
  deps: ReaderDeps,
  view: ClusterView,
  { hashes, isQuick, isMoveRequested }: CompareOptions,
): Promise<Pick<Observations, 'caughtUp' | 'keyComparison' | 'isAuthEnabled'>> {
  const { responders } = view;
  const [newest] = responders;
  const needsKeys =
    isMoveRequested ||
    view.isMixed ||
    view.hasDivergentEntries ||
    hashMethodsOf(responders) > 1 ||
    (!isFailure(hashes) && hashesDiffer(hashes));
  if (newest === undefined || responders.length < 2)
    return needsKeys && view.members.length > 1 ? { keyComparison: { problem: 'only one member responds' } } : {};
  const authRevisions = new Set(responders.flatMap(({ now }) => metricsOf(now)?.authRevision ?? []));
  if (!needsKeys && authRevisions.size < 2) return {};
  const caughtUp = await catchUp(deps, responders);
  const isAuthEnabled = authRevisions.size < 2 ? undefined : await readIsAuthEnabled(deps, newest.endpoint);
  if (!needsKeys) return { caughtUp, isAuthEnabled };
  const keyComparison = isQuick ? { problem: '--quick is set' } : await compareKeys(deps, responders, caughtUp);
  return { caughtUp, isAuthEnabled, keyComparison };
}

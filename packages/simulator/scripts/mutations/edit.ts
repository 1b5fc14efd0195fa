import type { Edit } from '../../../../scripts/mutations/edit.ts';
import { edit } from '../../../../scripts/mutations/edit.ts';
import type { ScriptName } from '../../src/faults/named-scripts.ts';

export { edit };

/**
 * `seeds` limits the search, which begins with `detectedAt`, the seed that has detected the bug before. `script` names
 * the only fault script that the scenarios have, for a bug that others hardly ever show. `isSlow` selects the scenarios
 * of `--slow`, and `hasLimits` those of `--limits`. The scenarios have the basic requests, or all requests with
 * `hasAllRequests`. `model` names the model test that runs instead of scenarios, and `test` a file of unit tests below
 * `packages` that runs instead of both.
 */
export interface Mutation {
  name: string;
  why: string;
  seeds: number;
  detectedAt?: number;
  script?: ScriptName;
  isSlow?: boolean;
  hasLimits?: boolean;
  hasAllRequests?: boolean;
  model?: string | undefined;
  test?: string | undefined;
  edits: Edit[];
}

/** Sends the responses of this type to other members before the sync. */
export const sendsAtOnce = (type: string) =>
  edit(
    'loop/ready-messages.ts',
    'sorted.afterSync.push(...message.responses);',
    `for (const one of message.responses) (one.type === MessageType.${type} && one.to !== one.from ? sorted.atOnce : sorted.afterSync).push(one);`,
  );

/**
 * The checks of the copy turn a race of a defragmentation into a harmless failure. Mutations of such races remove them
 * too.
 */
export const withoutCopyChecks = [
  edit(
    'backend/compact-copy.ts',
    'await source.compactTo(',
    'await removeCompactCopy(deps.disk, path);\nawait source.compactTo(',
  ),
  edit('backend/compact-copy.ts', 'txid !== copied.txid || freePages > 0', 'false'),
  edit('backend/defragmenter.ts', 'await copy.checkNames();', ''),
  edit('backend/bbolt-backend.ts', 'this.writable();\n      return await work();', 'return await work();'),
  edit('backend/bbolt-backend.ts', 'await removeCompactCopy(deps.disk, path);', ';'),
];

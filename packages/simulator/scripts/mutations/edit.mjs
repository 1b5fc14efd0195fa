import { edit } from '../../../../scripts/mutations/edit.mjs';

export { edit };

/**
 * `seeds` limits the search, which begins with `detectedAt`, the seed that has detected the bug before. `script` names
 * the only fault script that the scenarios have, for a bug that others hardly ever show. `isSlow` selects the scenarios
 * of `--slow`, and `hasLimits` those of `--limits`. The scenarios have the basic requests, or all requests with
 * `hasAllRequests`. `model` names the model test that runs instead of scenarios, and `test` a file of unit tests below
 * `packages` that runs instead of both.
 * @typedef {{ name: string, why: string, seeds: number, detectedAt?: number, script?: ScriptName, isSlow?: boolean,
 *   hasLimits?: boolean, hasAllRequests?: boolean, model?: string | undefined, test?: string | undefined,
 *   edits: Edit[] }} Mutation
 */
/** @typedef {import('../../dist/faults/named-scripts.js').ScriptName} ScriptName */
/** @typedef {import('../../../../scripts/mutations/edit.mjs').Edit} Edit */

/**
 * Sends the responses of this type to other members before the sync.
 * @param {string} type
 */
export const sendsAtOnce = (type) =>
  edit(
    'loop/ready-messages.js',
    'sorted.afterSync.push(...message.responses);',
    `for (const one of message.responses) (one.type === MessageType.${type} && one.to !== one.from ? sorted.atOnce : sorted.afterSync).push(one);`,
  );

/**
 * The checks of the copy turn a race of a defragmentation into a harmless failure. Mutations of such races remove them
 * too.
 */
export const withoutCopyChecks = [
  edit(
    'backend/compact-copy.js',
    'await source.compactTo(',
    'await removeCompactCopy(deps.disk, path);\n    await source.compactTo(',
  ),
  edit('backend/compact-copy.js', 'txid !== copied.txid || freePages > 0', 'false'),
  edit('backend/defragmenter.js', 'await copy.checkNames();', ''),
  edit('backend/bbolt-backend.js', 'this.writable();\n            return await work();', 'return await work();'),
  edit('backend/bbolt-backend.js', 'await removeCompactCopy(deps.disk, path);', ';'),
];

import { latin1FromBytes } from '@quorate/base';
import type { MirrorView, Violation } from '../history/history.ts';
import type { Keys } from '../model/state.ts';

/** Checks that a list and the watch events after it lead to the state of their revision. */
export function checkMirrors(
  views: readonly MirrorView[],
  keysAt: (revision: number) => Keys | undefined,
  prefix: string,
): Violation[] {
  const violations: Violation[] = [];
  const expected = new Map<number, string>();
  for (const { client, revision, keys } of views) {
    const state = keysAt(revision);
    if (state === undefined) {
      violations.push({ checker: 'mirror', text: `m${client} has revision ${revision}, which does not exist` });
      continue;
    }
    let text = expected.get(revision);
    if (text === undefined) {
      const pairs = state.values(prefix, `${prefix}\uffff`);
      text = textOf(pairs.map(({ key, modRevision }) => [latin1FromBytes(key), modRevision]));
      expected.set(revision, text);
    }
    const found = textOf([...keys]);
    if (found === text) continue;
    violations.push({
      checker: 'mirror',
      text: `mirror ${client} at revision ${revision}: ${found}; expected ${text}`,
    });
  }
  return violations;
}

function textOf(keys: readonly (readonly [string, number])[]): string {
  return keys
    .map(([key, modRevision]) => `${key}@${modRevision}`)
    .sort()
    .join(' ');
}

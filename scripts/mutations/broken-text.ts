import { Session } from 'node:inspector';
import type { Edit } from './edit.ts';

/**
 * Returns whether a line of a mutated module overlaps the new text of an edit.
 * @param line counts from 1
 */
function isEditedLine(source: string, line: number, { to }: Edit) {
  if (to === '') return false;
  for (let at = source.indexOf(to); at >= 0; at = source.indexOf(to, at + 1)) {
    const first = source.slice(0, at).split('\n').length;
    if (line >= first && line < first + to.split('\n').length) return true;
  }
  return false;
}

/**
 * Calls `onBroken` when the text of a mutation uses a name that does not exist. Such a mutation breaks any run, and
 * says nothing about the checks. The product may catch the error and fail later in another way, so this function asks
 * the debugger for all errors at the moment of their throw.
 * @param sources the mutated modules by their URLs
 */
export function watchForBrokenText(edits: Edit[], sources: Map<string, string>, onBroken: (text: string) => void) {
  const isInEdit = (url: string, line: number) =>
    edits.some((edit) => url.endsWith(`/${edit.file}`) && isEditedLine(sources.get(url) ?? '', line, edit));
  const session = new Session();
  session.connect();
  session.on('Debugger.paused', ({ params }) => {
    const { className, description = '' } = (params.data ?? {}) as Record<string, string>;
    const frames = [...description.matchAll(/(file:\/\/.+):(\d+):\d+\)?$/gm)];
    // An edit may also remove a declaration, so a ReferenceError counts in the whole module. A missing property may
    // throw only in a function that the new text calls, so a TypeError counts in the whole stack.
    const isBroken =
      className === 'ReferenceError'
        ? sources.has(frames[0]?.[1] ?? '')
        : className === 'TypeError' && frames.some(([, url = '', line]) => isInEdit(url, Number(line)));
    if (isBroken) onBroken(description.split('\n')[0] ?? '');
    session.post('Debugger.resume');
  });
  session.post('Debugger.enable');
  session.post('Debugger.setPauseOnExceptions', { state: 'all' });
}

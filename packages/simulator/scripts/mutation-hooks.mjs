// Module hooks that change the built product while Node.js loads it. The `file` of an edit is the end of the module's
// path.
import { applyEdit } from './mutation-table.mjs';

let edits = [];

export function initialize(data) {
  edits = data.edits;
}

export async function load(url, context, nextLoad) {
  const loaded = await nextLoad(url, context);
  const moduleEdits = edits.filter(({ file }) => url.endsWith(`/${file}`));
  if (moduleEdits.length === 0) return loaded;
  let source = String(loaded.source);
  for (const edit of moduleEdits) {
    const text = applyEdit(source, edit);
    if (text === undefined)
      throw new Error(`stale mutation: ${edit.file} does not have this exactly once: ${edit.from}`);
    source = text;
  }
  return { ...loaded, source };
}

import { registerHooks } from 'node:module';
import { applyEdit, type Edit } from './edit.ts';

/** Changes the modules while Node.js loads them. */
export function mutateModules(edits: readonly Edit[]): void {
  registerHooks({
    load(url, context, nextLoad) {
      const loaded = nextLoad(url, context);
      const moduleEdits = edits.filter(({ file }) => url.endsWith(`/${file}`));
      if (moduleEdits.length === 0) return loaded;
      let source = String(loaded.source);
      for (const edit of moduleEdits) {
        const text = applyEdit(source, edit);
        if (text === undefined) throw new Error(`${edit.file} does not have this exactly once: ${edit.from}`);
        source = text;
      }
      // The last statement runs only if the module parses, links and evaluates.
      const announcement = JSON.stringify({ url, files: moduleEdits.map(({ file }) => file), source });
      return { ...loaded, source: `${source}\n;process.emit('mutated module', ${announcement});` };
    },
  });
}

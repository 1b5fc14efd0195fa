// Imports the module that the argument names, and prints what Node.js loads for it.
import { registerHooks } from 'node:module';

const cost = { ms: 0, files: 0, bytes: 0, builtins: [] };
registerHooks({
  load(url, context, nextLoad) {
    const loaded = nextLoad(url, context);
    if (url.startsWith('node:')) cost.builtins.push(url.slice('node:'.length));
    else {
      cost.files++;
      cost.bytes += loaded.source.length;
    }
    return loaded;
  },
});
const startMs = performance.now();
await import(process.argv[2]);
cost.ms = Math.round(performance.now() - startMs);
console.log(JSON.stringify(cost));

// Uses the packages with the globals of Jest with jsdom, which itself takes long to install.
const { runInNewContext } = require('node:vm');

for (const name of ['TextDecoder', 'TextEncoder', 'clearImmediate', 'fetch', 'setImmediate', 'structuredClone'])
  delete globalThis[name];
// A Buffer is no instance of this class.
globalThis.Uint8Array = runInNewContext('Uint8Array');

for (const name of ['api', 'bbolt', 'client', 'raft', 'testing']) require(`@quorate/${name}`);
void require('./restarts.cjs').checkRestarts();

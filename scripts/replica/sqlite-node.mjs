// The copy of the SQLite example imports this module instead of the library. It adds the options of sqlite-cluster.mjs
// and the calls of an operator. Each message of the parent calls one of `actions`.
import { DatabaseSync } from 'node:sqlite';
import * as library from '@quorate/replica';

export { ReplicaError } from '@quorate/replica';

const unlimited = { timeoutMs: Number.POSITIVE_INFINITY };

/** @param {library.ReplicaOptions} exampleOptions */
export async function startReplica(exampleOptions) {
  const { version, from, ...overrides } = JSON.parse(process.argv[3]);
  let restores = 0;
  /** @type {library.Machine} */
  const machine = {
    ...exampleOptions.machine,
    version,
    restore(snapshot, info) {
      restores++;
      return exampleOptions.machine.restore(snapshot, info);
    },
  };
  const options = { ...exampleOptions, ...overrides, machine };
  if (from !== undefined) await library.recoverReplica({ ...options, from });
  const replica = await library.startReplica(options);
  const actions = {
    status: () => ({ ...replica.status(), restores, metrics: replica.metrics() }),
    read: () => replica.read(() => {}, unlimited),
    notes: () => replica.read(() => readNotes(`notes-${options.id}.db`), unlimited),
    backup: (/** @type {string} */ path) => replica.backup(path, unlimited),
    add: (/** @type {{ id: number, url: string }} */ { id, url }) => replica.addMember(id, url),
  };
  process.on('message', async (/** @type {[string, unknown]} */ [name, argument]) =>
    process.send?.([await actions[name](argument)]),
  );
  return replica;
}

/** Reads the file without the code of the example, and shortens long texts. @param {string} file */
function readNotes(file) {
  const database = new DatabaseSync(file, { readOnly: true });
  const notes = database.prepare('SELECT id, substr(text, 1, 20) AS text FROM notes ORDER BY id').all();
  database.close();
  return notes;
}

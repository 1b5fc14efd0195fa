// The copy of the SQLite example imports this module instead of the library. The module adds the options of the second
// argument and the actions of an operator.
import { DatabaseSync } from 'node:sqlite';
import * as library from '@quorate/replica';
import { serve } from './serve.ts';

export { ReplicaError } from '@quorate/replica';
export type Note = Readonly<{ id: number; text: string }>;
export type SqliteActions = ReturnType<typeof actionsOf>;

const unlimited = { timeoutMs: Infinity };
let restores = 0;

export async function startReplica(example: library.ReplicaOptions): Promise<library.Replica> {
  const { version, from, ...overrides } = JSON.parse(process.argv[3] ?? '');
  const restore: library.Machine['restore'] = (snapshot, info) => {
    restores++;
    return example.machine.restore(snapshot, info);
  };
  const options = { ...example, ...overrides, machine: { ...example.machine, version, restore } };
  if (from !== undefined) await library.recoverReplica({ ...options, from });
  const replica = await library.startReplica(options);
  serve(actionsOf(replica, `notes-${example.id}.db`));
  return replica;
}

const actionsOf = (replica: library.Replica, file: string) => ({
  status: () => ({ ...replica.status(), restores, metrics: replica.metrics() }),
  read: () => replica.read(() => {}, unlimited),
  notes: () => replica.read(() => readNotes(file), unlimited),
  backup: (path: string) => replica.backup(path, unlimited),
  add: (id: number, url: string) => replica.addMember(id, url),
});

/** Reads the file without the code of the example, and shortens long texts. */
function readNotes(file: string): Note[] {
  const database = new DatabaseSync(file, { readOnly: true });
  const notes = database.prepare('SELECT id, substr(text, 1, 20) AS text FROM notes ORDER BY id').all();
  database.close();
  return notes as Note[];
}

// Notes in a replicated SQLite database. Start `node sqlite.mjs 1`, and the same with 2 and 3.
// `curl -d hello localhost:8001` adds a note and prints its id, and `curl localhost:8002/1` reads the note with id 1.
import { createServer } from 'node:http';
import { DatabaseSync } from 'node:sqlite';
import { text as readText } from 'node:stream/consumers';
import { ReplicaError, startReplica } from 'quorate/replica';

const id = Number(process.argv[2]);
const file = `notes-${id}.db`;
const database = new DatabaseSync(file);
// With these settings a reader does not block the writer, and a commit does not wait for the disk.
// After a power loss the replica applies the lost commands again. The limit shrinks SQLite's log after a large restore.
database.exec(`
  PRAGMA journal_mode = WAL;
  PRAGMA synchronous = NORMAL;
  PRAGMA journal_size_limit = 67108864;
  CREATE TABLE IF NOT EXISTS notes (id INTEGER PRIMARY KEY, text TEXT NOT NULL);
  CREATE TABLE IF NOT EXISTS applied AS SELECT 0 AS position, '' AS instance;
`);
const insertNote = database.prepare('INSERT INTO notes VALUES (?, ?)');
const selectNote = database.prepare('SELECT text FROM notes WHERE id = ?');
const updatePosition = database.prepare('UPDATE applied SET position = ?, instance = ?');

// If `apply` or `restore` throws, the process ends, and SQLite rolls the open transaction back.
const machine = {
  version: 2,
  storedPosition() {
    const row = database.prepare('SELECT position, instance FROM applied').get();
    return { position: Number(row?.position), instance: String(row?.instance) };
  },
  apply(text, position, version, instance) {
    database.exec('BEGIN');
    // Version 2 trims the text. The cluster uses version 1 until all nodes have this program.
    const { lastInsertRowid } = insertNote.run(null, version >= 2 ? text.trim() : text);
    updatePosition.run(position, instance);
    database.exec('COMMIT');
    return Number(lastInsertRowid);
  },
  *snapshot() {
    // The replica runs this up to the first `yield` at once. From its first read on, the transaction sees no later
    // commands.
    const reader = new DatabaseSync(file, { readOnly: true });
    try {
      reader.exec('BEGIN');
      const selectNotes = reader.prepare('SELECT id, text FROM notes ORDER BY id');
      yield* selectNotes.iterate();
    } finally {
      // This also runs when the replica ends the generator early.
      reader.close();
    }
  },
  async restore(notes, { position, instance }) {
    // One transaction replaces everything, so a crash leaves either the old state or the new state.
    database.exec('BEGIN; DELETE FROM notes');
    for await (const note of notes) insertNote.run(note.id, note.text);
    updatePosition.run(position, instance);
    database.exec('COMMIT');
  },
};

const peers = { 1: '127.0.0.1:7001', 2: '127.0.0.1:7002', 3: '127.0.0.1:7003' };
const replica = await startReplica({ id, peers, dataDir: `notes-${id}`, machine });

createServer(async (request, response) => {
  try {
    const clientId = request.headers['idempotency-key']?.toString();
    const value =
      request.method === 'POST'
        ? await replica.propose(await readText(request), { clientId })
        : await replica.read(() => selectNote.get(Number(request.url?.slice(1)))?.text);
    response.writeHead(value === undefined ? 404 : 200).end(`${value ?? 'no such note'}\n`);
  } catch (error) {
    // A node that has restarted may know that a repeated command is applied, but not its result.
    const isApplied = error instanceof ReplicaError && error.code === 'replica/invalid-result';
    response.writeHead(isApplied ? 409 : 503).end(`${error}\n`);
  }
}).listen(8000 + id, '127.0.0.1');

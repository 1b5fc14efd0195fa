// Saves the database of a member to a file, which `etcdutl snapshot restore` accepts.
import { createWriteStream } from 'node:fs';
import { rename } from 'node:fs/promises';
import { pipeline } from 'node:stream/promises';
import { connect } from 'quorate/client';

const [endpoint = 'http://127.0.0.1:2379', file = 'backup.db'] = process.argv.slice(2);
const client = connect(endpoint);

const snapshot = client.maintenance.snapshot();
await pipeline(snapshot, createWriteStream(`${file}.part`));
await rename(`${file}.part`, file); // An incomplete backup never has the final name.
console.log('saved, bytes missing:', snapshot.remainingBytes);
await client.close();

// Bugs in long responses: a missing copy of borrowed bytes, or a missing pin.

import type { Mutation } from './edit.ts';
import { edit } from './edit.ts';

const test = 'server/src/services/readers.long.test.ts';

export const readers: Mutation[] = [
  {
    name: 'reader queues borrowed bytes',
    why: 'Two lists get the values of each other.',
    seeds: 0,
    test,
    edits: [edit('server/long-messages.ts', 'copyBytes(part)', 'part')],
  },
  {
    name: 'reader gets released bytes at the end of a TLS connection',
    why: 'The last bytes of a connection are those of another response.',
    seeds: 0,
    test,
    edits: [edit('node/tls-writer.ts', 'copyBytes(chunk)', 'chunk')],
  },
  {
    name: 'reader of a list has no pin',
    why: 'A compaction deletes the records of a response that is being sent.',
    seeds: 0,
    test,
    edits: [edit('mvcc/key-value-list.ts', '+= listBytes;\n    this.pin.hold(store.pins, revision);', '+= listBytes;')],
  },
  {
    name: 'reader of a range stream has no pin',
    why: 'A compaction between two chunks removes keys from the list.',
    seeds: 0,
    test,
    edits: [edit('services/range-stream.ts', 'reader.pinWith(pin.hold(store.pins, revision));', '')],
  },
  {
    name: 'reader of a watch has no pin',
    why: 'A compaction cancels a watcher that is briefly behind.',
    seeds: 0,
    test: 'state-machine/src/watch/watch-stream.test.ts',
    edits: [edit('watch/watch-hub.ts', 'this.kept.compacted(previousRevision);', 'this.kept.release();')],
  },
];

// Compares Quorate's codecs with protobufjs, protobuf-es and pbf, on the messages of the hot paths.
//
//     node bench/codec/codec.ts [part of a message name]
//
// The results are nanoseconds per operation, the best of several rounds. All candidates get the same bytes and values.
import { candidates } from './candidates.ts';
import { cases } from './cases.ts';

let sink: unknown;

function timeMs(operation: () => unknown, count: number) {
  const start = process.hrtime.bigint();
  for (let i = 0; i < count; i++) sink = operation();
  return Number(process.hrtime.bigint() - start) / 1e6;
}

/** Returns the best of many short rounds, because some of them run while the machine does nothing else. */
function nanosecondsEach(operation: () => unknown, roundMs = 3, rounds = 60) {
  let count = 64;
  while (timeMs(operation, count) < 30) count *= 2;
  count = Math.max(1, Math.ceil((count * roundMs) / 30));
  let best = Number.POSITIVE_INFINITY;
  for (let round = 0; round < rounds; round++) best = Math.min(best, timeMs(operation, count));
  return (best * 1e6) / count;
}

const filter = process.argv[2] ?? '';
const others = await candidates();
const rows = [];
for (const { title, ours, message, raw } of cases) {
  if (!title.includes(filter)) continue;
  // Sockets deliver Buffers.
  const bytes = Buffer.from(ours.encode(message));
  const target = new Uint8Array(bytes.length);
  const measured: Record<string, { decode?(): unknown; encode(): unknown }> = {
    ours: { decode: () => ours.decode(bytes), encode: () => ours.encode(message) },
    'ours, into an existing buffer': { encode: () => ours.write(message, target, 0) },
  };
  if (raw) {
    const parts = raw.decode(bytes);
    measured['ours, Raw'] = { decode: () => raw.decode(bytes), encode: () => raw.encode(parts) };
  }
  for (const [candidate, codecOf] of Object.entries(others)) {
    const codec = codecOf(ours.name);
    const theirs = codec.decode(bytes);
    measured[candidate] = { decode: () => codec.decode(bytes), encode: () => codec.encode(theirs) };
  }
  for (const [candidate, { decode, encode }] of Object.entries(measured)) {
    rows.push({
      message: title,
      bytes: bytes.length,
      candidate,
      'decode ns': decode ? Math.round(nanosecondsEach(decode)) : '',
      'encode ns': encode ? Math.round(nanosecondsEach(encode)) : '',
    });
  }
}
console.table(rows);
if (sink === undefined) console.log('no case matches');

// The least that a member on Node.js must do for the main loads: the same messages, writes, checksums and syncs, and
// nothing else.

import { createServer, type Socket } from 'node:net';
import { parseArgs } from 'node:util';
import { etcdserverpb as pb } from '@quorate/api';
import { Files } from './files.ts';
import { type Handler, type Respond, serveGrpc } from './grpc-server.ts';
import { isObjectKey, Objects } from './objects.ts';
import { receiveFrom } from './peer.ts';
import { entryLengthBytes, Replication } from './replication.ts';
import { Store } from './store.ts';

const flags = parseArgs({ strict: false }).values as Record<string, string>;
const portOf = (url = ''): number => Number(url.split(':').at(-1));
const peerPorts = (flags['initial-cluster'] ?? '').split(',').map(portOf);
const own = peerPorts.indexOf(portOf(flags['listen-peer-urls']));

const store = new Store();
const files = new Files(flags['data-dir'] as string, Number(flags['commit-interval-ms'] ?? 100));
const objects = new Objects(files, store);

/** The calls that go through the log. */
const writes: Record<string, (request: Buffer, entry: Buffer, position: number) => Uint8Array> = {
  '/etcdserverpb.KV/Put': () => pb.PutResponse.encode(store.plainPut()),
  '/etcdserverpb.KV/Txn': (request, entry, position) => {
    const txn = pb.TxnRequest.decode(request);
    const isObject = isObjectKey(txn.success[0]?.requestPut?.key);
    return pb.TxnResponse.encode(isObject ? objects.txn(txn, entry, position) : store.txn(txn));
  },
  '/etcdserverpb.KV/DeleteRange': (request) =>
    pb.DeleteRangeResponse.encode(store.delete(pb.DeleteRangeRequest.decode(request))),
  '/etcdserverpb.Lease/LeaseGrant': () => {
    const { header } = store.plainPut();
    return pb.LeaseGrantResponse.encode(pb.LeaseGrantResponse.create({ id: BigInt(header?.revision ?? 0), ttl: 60 }));
  },
  '/etcdserverpb.Lease/LeaseRevoke': () => new Uint8Array(0),
};
const paths = Object.keys(writes);
const appliers = Object.values(writes);

// An entry has its length, the proposing member, the number of its call, and the request.
const requestStart = entryLengthBytes + 2;
const waiting: Respond[] = [];
const replication = new Replication(own, files, (entry) => {
  const position = files.store(entry);
  const response = appliers[entry.readUInt8(entryLengthBytes + 1)]?.(
    entry.subarray(requestStart),
    entry,
    position,
  ) as Uint8Array;
  if (entry[entryLengthBytes] === own) waiting.shift()?.(response, true);
});

const handle: Handler = (path, parts, respond) => {
  if (paths.includes(path)) {
    const entry = Buffer.concat([Uint8Array.of(0, 0, 0, 0, own, paths.indexOf(path)), ...parts]);
    entry.writeUInt32BE(entry.length);
    waiting.push(respond);
    replication.propose(entry);
    return;
  }
  const request = Buffer.concat(parts);
  if (path === '/etcdserverpb.KV/Range') {
    const range = pb.RangeRequest.decode(request);
    replication.read(() =>
      respond(pb.RangeResponse.encode((isObjectKey(range.key) ? objects : store).range(range)), true),
    );
  } else if (path === '/etcdserverpb.Watch/Watch') {
    const watch = pb.WatchRequest.decode(request);
    const { createRequest: create } = watch;
    if (create !== undefined && isObjectKey(create.key)) objects.watch(create, (response) => respond(response, false));
    else store.watch(watch, (response) => respond(pb.WatchResponse.encode(response), false));
  } else if (path === '/etcdserverpb.Lease/LeaseKeepAlive') {
    const { id } = pb.LeaseKeepAliveRequest.decode(request);
    respond(pb.LeaseKeepAliveResponse.encode(pb.LeaseKeepAliveResponse.create({ id, ttl: 60 })), false);
  } else respond(new Uint8Array(0), true);
};

function listen(port: number, onFirstBytes: (socket: Socket, bytes: Buffer) => void): void {
  createServer({ noDelay: true }, (socket) => {
    socket.on('error', () => {});
    socket.once('data', (bytes: Buffer) => onFirstBytes(socket, bytes));
  }).listen(port, '127.0.0.1');
}

function serveClient(socket: Socket, bytes: Buffer): void {
  const isHealthOrMetrics = bytes.toString('latin1', 0, 3) === 'GET';
  if (isHealthOrMetrics) socket.end(`HTTP/1.0 200 OK\r\n\r\ntrue\netcd_server_is_leader ${Number(own === 0)}\n`);
  else serveGrpc(socket, bytes, handle);
}

listen(peerPorts[own] as number, (socket, bytes) => {
  replication.peers.set(bytes.readUInt8(0), socket);
  if (replication.peers.size === peerPorts.length - 1) listen(portOf(flags['listen-client-urls']), serveClient);
});
if (peerPorts.length === 1) listen(portOf(flags['listen-client-urls']), serveClient);
peerPorts.forEach((port, from) => {
  if (from !== own) receiveFrom(port, own, (type, number, payload) => replication.receive(from, type, number, payload));
});

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import { FairSocketReader } from './fair-socket-reader.ts';

const sentBytes = 1_000_000;

test('sockets whose data takes long to process take turns, and a paused socket stays paused', async (t) => {
  const server = createServer().listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const sockets: Socket[] = [];
  t.after(() => sockets.forEach((socket) => void socket.destroy()));
  for (let i = 0; i < 2; i++) {
    const client = connect((server.address() as AddressInfo).port, '127.0.0.1');
    const [accepted] = (await once(server, 'connection')) as [Socket];
    sockets.push(client, accepted);
    client.end(Buffer.alloc(sentBytes));
  }
  let turn = 0;
  const count = () => {
    turn++;
    immediate = setImmediate(count);
  };
  let immediate = setImmediate(count);
  t.after(() => clearImmediate(immediate));
  /** The turns in which each socket was read. */
  const turns: number[][] = [];
  const done = sockets
    .filter((_, i) => i % 2 === 1)
    .map(async (socket, i) => {
      const reading = new FairSocketReader(socket);
      const own: number[] = [];
      turns.push(own);
      let received = 0;
      reading.read((bytes) => {
        received += bytes.length;
        own.push(turn);
        for (const startMs = performance.now(); performance.now() - startMs < 3;);
        if (i === 0 && own.length === 1) {
          reading.pause();
          const pausedAt = turn;
          const resume = () => {
            assert.equal(own.length, 1);
            if (turn < pausedAt + 10) setImmediate(resume);
            else reading.resume();
          };
          setImmediate(resume);
        }
      }, 64 * 1024);
      await once(socket, 'end');
      assert.equal(received, sentBytes);
    });
  await Promise.all(done);
  for (const own of turns) assert.equal(new Set(own).size, own.length);
});

test('many sockets with short requests do not fill one turn', async (t) => {
  const server = createServer().listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const clients: Socket[] = [];
  const ended: Promise<unknown>[] = [];
  let [inTurn, inTurnMax, received] = [0, 0, 0];
  for (let i = 0; i < 100; i++) {
    clients.push(connect((server.address() as AddressInfo).port, '127.0.0.1'));
    const [accepted] = (await once(server, 'connection')) as [Socket];
    ended.push(once(accepted, 'close'));
    new FairSocketReader(accepted).read(() => {
      if (inTurn++ === 0) setImmediate(() => (inTurn = 0));
      inTurnMax = Math.max(inTurnMax, inTurn);
      received++;
      for (const startMs = performance.now(); performance.now() - startMs < 1;);
    }, 1024);
  }
  for (const client of clients) client.end('x');
  await Promise.all(ended);
  assert.equal(received, clients.length);
  assert.ok(inTurnMax < 50, `${inTurnMax} requests in one turn`);
});

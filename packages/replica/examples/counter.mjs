// A durable counter. Start `node counter.mjs 1`, and the same with 2 and 3.
// `curl -X POST localhost:8001` increments it, and `curl localhost:8002` reads it.
import { createServer } from 'node:http';
import { startReplica } from 'quorate/replica';

const id = Number(process.argv[2]);
const peers = { 1: '127.0.0.1:7001', 2: '127.0.0.1:7002', 3: '127.0.0.1:7003' };
let count = 0;
const machine = {
  apply: (step) => (count += step),
  snapshot: () => count,
  restore: (saved) => (count = saved),
};
const replica = await startReplica({ id, peers, dataDir: `counter-${id}`, machine });

createServer(async (request, response) => {
  try {
    const clientId = request.headers['idempotency-key']?.toString();
    const value = request.method === 'POST' ? replica.propose(1, { clientId }) : replica.read(() => count);
    response.end(`${await value}\n`);
  } catch (error) {
    response.writeHead(503).end(`${error}\n`);
  }
}).listen(8000 + id, '127.0.0.1');

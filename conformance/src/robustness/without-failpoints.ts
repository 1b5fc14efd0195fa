// Runs the command in its arguments, and meanwhile serves an empty list of gofail's failpoints for each member.
//
// etcd's tests skip a scenario unless the address in each member's GOFAIL_HTTP responds. With an empty list they choose
// among the faults that come from outside. The listeners are not part of the members, so that the server under test and
// etcd's releases run unchanged.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';

/** etcd's test framework assigns these ports to the three members of a cluster. */
const gofailPorts = [12381, 22381, 32381];

const [command, ...args] = process.argv.slice(2);
if (command === undefined) throw new Error('usage: without-failpoints.js command [arguments]');
for (const port of gofailPorts) {
  await once(createServer((_request, response) => response.end()).listen(port, '127.0.0.1'), 'listening');
}
const [exit] = await once(spawn(command, args, { stdio: 'inherit' }), 'exit');
process.exit(exit ?? 1);

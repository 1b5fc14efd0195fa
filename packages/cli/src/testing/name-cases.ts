// Runs the cases of names.long.test.ts for `quorate` or `etcd37`, and prints their results as JSON. The program needs
// its own network, and its folder has the files that are mounted over those in /etc.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  Child,
  commandOf,
  type NameRecords,
  type Program,
  run,
  serverProgram,
  startNameServer,
  toolProgram,
  waitUntil,
} from '@quorate/harness';
import { Authority } from '@quorate/tls/testing';

const [kind, folder] = process.argv.slice(2) as ['quorate' | 'etcd37', string];
/** A lookup hangs for a minute with these options. */
const hanging = 'options timeout:30';
const promptMs = 12_000;
const [right, wrong] = [{ A: '127.0.0.1' }, { A: '127.0.0.9' }];
const records: Record<string, NameRecords> = {
  'listed.test': wrong,
  'short.two.test': right,
  'a.b.one.test': right,
  'a.b': wrong,
  'dot.test': right,
  'dot.test.one.test': wrong,
  'six.test': { AAAA: '0:0:0:0:0:0:0:1' },
  'm1.test': right,
  'm2.test': right,
  'm3.test': right,
  '_etcd-server._tcp.etcd.two.test': { SRV: 'm1.test:2380' },
  '_etcd-client._tcp.etcd.two.test': { SRV: 'm1.test:2379' },
};
const isLost = (name: string) => /^(?:lost|m4|m5)\./.test(name);
const nameServer = await startNameServer((name) => (isLost(name) ? 'silent' : records[name]), '127.0.0.1', 53);
await startNameServer(() => 'silent', '127.0.0.2', 53);

function write(name: string, content: string): string {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
}

const configure = (...lines: string[]) => write('resolv.conf', [...lines, 'nameserver 127.0.0.1', ''].join('\n'));
const argsOf = (program: Program, args: string[]) =>
  [commandOf(program), [...(program.found ? program.args : []), ...args]] as const;

async function put(...flags: string[]): Promise<string> {
  const program = toolProgram('etcdctl', kind === 'quorate' ? kind : '3.7');
  const { exit } = await run(...argsOf(program, [...flags, 'put', 'a', '1']), { timeoutMs: promptMs });
  return exit === 0 ? 'writes' : exit === 'timeout' ? 'hangs' : 'fails';
}

function startMember(name: string, ...flags: string[]): Child {
  return new Child(...argsOf(serverProgram(kind), [`--name=${name}`, `--data-dir=${join(folder, name)}`, ...flags]));
}

const serves = async (member: Child) =>
  (await member.waitForOutput(() => member.log.includes('ready to serve client requests'), 20_000))
    ? 'serves'
    : member.log;
const stops = async (member: Child) =>
  (await member.stop('SIGTERM', promptMs)) === 'signal SIGKILL' ? 'hangs' : 'stops';

const results: Record<string, string> = {};
const putAt = (host: string, ...flags: string[]) => put(`--endpoints=http://${host}`, ...flags);
const briefly = ['--command-timeout=1s', '--dial-timeout=1s'];

configure('search one.test two.test', 'options ndots:5');
const single = startMember(
  'single',
  '--discovery-srv=etcd',
  '--listen-peer-urls=http://127.0.0.1:2380',
  '--initial-advertise-peer-urls=http://m1.test:2380',
  '--listen-client-urls=http://127.0.0.1:2379,http://[::1]:2378',
  '--advertise-client-urls=http://m1.test:2379',
);
results['member with --discovery-srv and the search list'] = await serves(single);
for (const [name, result] of Object.entries({
  'ctl with --discovery-srv and the search list': put('--discovery-srv=etcd'),
  'hosts file before DNS': putAt('listed.test:2379'),
  'second domain of the search list': putAt('short:2379'),
  'search list first below ndots': putAt('a.b:2379'),
  'trailing dot': putAt('dot.test.:2379'),
  'trailing dot on a short name': putAt('short.:2379', ...briefly),
  'only an IPv6 address': putAt('six.test:2378'),
}))
  results[name] = await result;

configure('nameserver 127.0.0.2', 'options timeout:1');
results['second server after a silent one'] = await putAt('m1.test:2379');
await stops(single);

configure(hanging);
const timedOut = putAt('lost.test:2379', ...briefly);
const authority = new Authority();
const caFile = write('ca.pem', authority.certificate);
const urlOf = (i: number) => `https://m${i}.test:${2400 + i}`;
const members = [1, 2, 3].map((i) => {
  const { cert, key } = authority.issue({ hosts: [`m${i}.test`] });
  return startMember(
    `m${i}`,
    `--listen-peer-urls=https://127.0.0.1:${2400 + i}`,
    `--initial-advertise-peer-urls=${urlOf(i)}`,
    `--initial-cluster=${[1, 2, 3, 4, 5].map((one) => `m${one}=${urlOf(one)}`)}`,
    `--listen-client-urls=http://127.0.0.1:${2500 + i}`,
    `--advertise-client-urls=http://127.0.0.1:${2500 + i}`,
    `--peer-cert-file=${write(`${i}.crt`, cert)}`,
    `--peer-key-file=${write(`${i}.key`, key)}`,
    `--peer-trusted-ca-file=${caFile}`,
    '--peer-client-cert-auth',
  );
});
const ofAll = async (step: (member: Child) => Promise<string>) =>
  [...new Set(await Promise.all(members.map(step)))].join();
results['ctl --command-timeout with a silent server'] = await timedOut;
results['three of five members with TLS, two names silent'] = await ofAll(serves);
results['SIGTERM while names are silent'] = await ofAll(stops);

if (kind === 'quorate') {
  const { cert, key } = authority.issue({ hosts: ['lost.certificate.test'] });
  const options = {
    dataDir: join(folder, 'embedded'),
    peerUrls: [urlOf(1)],
    flags: { 'listen-peer-urls': 'https://127.0.0.1:2401' },
    peerTls: {
      certFile: join(folder, '1.crt'),
      keyFile: join(folder, '1.key'),
      trustedCaFile: caFile,
      clientCertAuth: true,
    },
  };
  const program = `
    import { connect } from 'node:tls';
    import { startQuorate } from ${JSON.stringify(import.meta.resolve('quorate'))};
    const member = await startQuorate(${JSON.stringify(options)});
    await member.client().cluster.add(['https://lost.peer.test:1'], { isLearner: true });
    connect(${JSON.stringify({ host: '127.0.0.1', port: 2401, cert, key, rejectUnauthorized: false })}).on('error', () => {}).resume();
    process.once('SIGTERM', () => member.stop());
    console.log('ready to serve client requests');`;
  const embedded = new Child(process.execPath, ['--input-type=module', '--eval', program]);
  const state = await serves(embedded);
  const lost = ['lost.peer.test', 'lost.certificate.test'];
  await waitUntil(`the queries of a member that ${state}`, promptMs, () =>
    lost.every((name) => nameServer.queries.includes(name)),
  );
  results['stop() of an embedded member while names are silent'] = await stops(embedded);
}

process.stdout.write(JSON.stringify(results), () => process.exit());

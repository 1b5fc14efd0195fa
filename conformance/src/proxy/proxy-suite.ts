import { mkdirSync, readdirSync } from 'node:fs';
import { get as httpGet } from 'node:http';
import { get as httpsGet } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import {
  Child,
  commandOf,
  freePorts,
  launchFresh,
  type RunningServer,
  removeScratchDir,
  run,
  type ServerKind,
  scratchDir,
  serverProgram,
  toolProgram,
  waitUntil,
} from '@quorate/harness';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { errorText } from '../support/text.ts';
import { waitFor } from '../support/wait-for.ts';

// Runs `grpc-proxy start` of one kind in front of a server of the same kind. Clients and operators must see the same
// behavior for all kinds.

const TIMEOUT_MS = 20_000;
const etcdctlPath = (): string => commandOf(toolProgram('etcdctl', '3.7'));
const WATCHERS = 5;
const GETS = 10;

interface Proxy {
  readonly endpoint: string;
  /** The data directory. */
  readonly data: string;
  readonly child: Child;
}

/** The servers of a scenario. */
interface ProxyContext {
  readonly kind: ServerKind;
  readonly server: RunningServer;
  /** Starts a proxy with additional flags and waits until it serves. */
  start(...flags: readonly string[]): Promise<Proxy>;
}

interface Scenario {
  readonly name: string;
  readonly expected: readonly string[];
  readonly run: (context: ProxyContext) => Promise<string[]>;
}

async function etcdctl(endpoint: string, ...args: readonly string[]): Promise<string> {
  const { stdout, stderr, exit } = await run(etcdctlPath(), [`--endpoints=${endpoint}`, ...args]);
  if (exit !== 0) throw new Error(`etcdctl ${args.join(' ')}: ${stderr}`);
  return stdout.trim();
}

/** Sets `a` to 2 if it is 1. */
async function compareAndPut(endpoint: string): Promise<string> {
  const stdin = 'value("a") = "1"\n\nput a 2\n\n\n';
  return (await run(etcdctlPath(), [`--endpoints=${endpoint}`, 'txn'], { stdin })).stdout.trim();
}

/** Returns the status and the body of a page. With TLS it does not verify the server certificate. */
function fetchPage(address: string, path: string, isSecure = false): Promise<{ status: number; body: string }> {
  return new Promise((resolve, reject) => {
    const options = { timeout: TIMEOUT_MS, rejectUnauthorized: false, agent: false as const };
    const get = isSecure ? httpsGet : httpGet;
    const request = get(`${isSecure ? 'https' : 'http'}://${address}${path}`, options, (response) => {
      text(response).then((body) => resolve({ status: response.statusCode ?? 0, body }), reject);
    });
    request.on('error', reject);
    request.on('timeout', () => request.destroy(new Error(`${path} has no response`)));
  });
}

/** Returns the sum of a metric of the server over all labels. */
async function sumMetric(context: ProxyContext, pattern: RegExp): Promise<number> {
  const { body } = await fetchPage(context.server.endpoint, '/metrics');
  const lines = body.split('\n').filter((line) => pattern.test(line));
  return lines.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
}

/** Waits until the proxy lists `count` members, because it discovers other proxies with a delay. */
async function waitMembers(proxy: Proxy, count: number): Promise<string[]> {
  const lines = await waitFor(`${count} in the member list`, TIMEOUT_MS, async () => {
    const listed = (await etcdctl(proxy.endpoint, 'member', 'list')).split('\n');
    return listed.length === count ? listed : undefined;
  });
  return lines.map((line) => {
    const [id = '', state = '', name = '', peers = '', clients = ''] = line.split(', ');
    return `${id} ${state} ${name === '' ? 'without a name' : 'with a name'} ${peers} ${clients}`;
  });
}

function maskEndpoints(lines: readonly string[], ...proxies: readonly Proxy[]): string[] {
  let shown = [...lines].sort().join('\n');
  for (const { endpoint } of proxies) shown = shown.replaceAll(endpoint, '<proxy>');
  return shown.split('\n');
}

const scenarios: readonly Scenario[] = [
  {
    name: 'keys, leases and transactions work through the proxy',
    expected: ['OK', 'a\n1', 'SUCCESS\n\nOK', 'a\n2', 'kept alive with TTL(300)', '1'],
    run: async (context) => {
      const { endpoint } = await context.start();
      const lines = [await etcdctl(endpoint, 'put', 'a', '1'), await etcdctl(endpoint, 'get', 'a')];
      lines.push(await compareAndPut(endpoint), await etcdctl(endpoint, 'get', 'a'));
      const [, lease = ''] = /lease (\w+) /.exec(await etcdctl(endpoint, 'lease', 'grant', '300')) ?? [];
      const alive = await etcdctl(endpoint, 'lease', 'keep-alive', '--once', lease);
      lines.push(alive.replace(/^lease \w+ keepalived/, 'kept alive'), await etcdctl(endpoint, 'del', 'a'));
      return lines;
    },
  },
  {
    name: 'a namespace is hidden from clients',
    expected: ['a\n1', 'ns/a\n1', 'out\n0'],
    run: async (context) => {
      const { endpoint } = await context.start('--namespace=ns/');
      await etcdctl(context.server.endpoint, 'put', 'out', '0');
      await etcdctl(endpoint, 'put', 'a', '1');
      const inside = await etcdctl(endpoint, 'get', '', '--prefix');
      return [
        inside,
        await etcdctl(context.server.endpoint, 'get', 'ns', '--prefix'),
        await etcdctl(context.server.endpoint, 'get', 'out'),
      ];
    },
  },
  {
    // The proxy of etcd may keep separate watches for calls that arrive at the same time. The tests of packages/proxy
    // check that Quorate merges them.
    name: 'the proxy merges equal watches',
    expected: ['fewer at the server', ...Array.from({ length: WATCHERS }, () => 'PUT w 1')],
    run: async (context) => {
      const { endpoint } = await context.start();
      const watch = () => new Child(etcdctlPath(), [`--endpoints=${endpoint}`, 'watch', 'w']);
      const children = [watch()];
      try {
        const watchers = /^etcd_debugging_mvcc_watcher_total /;
        await waitUntil('a watcher', TIMEOUT_MS, async () => (await sumMetric(context, watchers)) >= 1);
        while (children.length < WATCHERS) children.push(watch());
        // Other watchers may not be registered yet, so this writes until each one has received an event.
        await waitUntil('all watchers', TIMEOUT_MS, async () => {
          await etcdctl(endpoint, 'put', 'w', '1');
          return children.every(({ stdout }) => stdout !== '');
        });
        return [
          (await sumMetric(context, watchers)) < WATCHERS ? 'fewer at the server' : 'as many at the server',
          ...children.map(({ stdout }) => stdout.split('\n').slice(0, 3).join(' ')),
        ];
      } finally {
        for (const child of children) child.signal('SIGKILL');
      }
    },
  },
  {
    name: 'the proxy caches serializable ranges',
    expected: ['most from the cache', 'a\n1', 'a\n2'],
    run: async (context) => {
      const { endpoint } = await context.start();
      await etcdctl(endpoint, 'put', 'a', '1');
      const ranges = /^grpc_server_handled_total\{.*grpc_method="Range",grpc_service="etcdserverpb.KV"/;
      const before = await sumMetric(context, ranges);
      const first = await etcdctl(endpoint, 'get', 'a', '--consistency=s');
      await Promise.all(Array.from({ length: GETS }, () => etcdctl(endpoint, 'get', 'a', '--consistency=s')));
      const requests = (await sumMetric(context, ranges)) - before;
      await etcdctl(endpoint, 'put', 'a', '2');
      return [
        requests < GETS / 2 ? 'most from the cache' : `${requests} from the server`,
        first,
        await etcdctl(endpoint, 'get', 'a', '--consistency=s'),
      ];
    },
  },
  {
    name: 'the member list shows the proxies',
    expected: ['0 started with a name  <proxy>', '0 started with a name  <proxy>', '0 started with a name  <proxy>'],
    run: async (context) => {
      const alone = await context.start();
      const lines = maskEndpoints(await waitMembers(alone, 1), alone);
      const flags = ['--resolver-prefix=proxies', '--resolver-ttl=5'];
      const [one, other] = [await context.start(...flags), await context.start(...flags)];
      return [...lines, ...maskEndpoints(await waitMembers(one, 2), one, other)];
    },
  },
  {
    name: 'the proxy serves its own pages and those of the server',
    expected: [
      '/health 200 true',
      '/proxy/health 200 true',
      '/metrics 200 etcd_server_has_leader',
      '/proxy/metrics 200',
    ],
    run: async (context) => {
      const { endpoint } = await context.start();
      const lines: string[] = [];
      for (const path of ['/health', '/proxy/health']) {
        const { status, body } = await fetchPage(endpoint, path);
        lines.push(`${path} ${status} ${(JSON.parse(body) as { health: string }).health}`);
      }
      const metrics = await fetchPage(endpoint, '/metrics');
      const [shown = ''] = /etcd_server_has_leader/.exec(metrics.body) ?? [];
      const own = await fetchPage(endpoint, '/proxy/metrics');
      return [...lines, `/metrics ${metrics.status} ${shown}`, `/proxy/metrics ${own.status}`];
    },
  },
  {
    name: 'the proxy does not promote members',
    expected: ['rpc error: code = Unknown desc = not implemented'],
    run: async (context) => {
      const { endpoint } = await context.start();
      const result = await etcdctl(endpoint, 'member', 'promote', '1').catch(errorText);
      return [/^Error: (.*)$/m.exec(result)?.[1] ?? result];
    },
  },
  {
    name: 'serializable reads never return an older revision',
    expected: ['OK', 'a\n1', 'a\n1', 'SUCCESS\n\nOK', 'a\n2', 'not streamed'],
    run: async (context) => {
      const { endpoint } = await context.start('--experimental-serializable-ordering');
      const lines = [await etcdctl(endpoint, 'put', 'a', '1')];
      for (const consistency of ['l', 's']) {
        lines.push(await etcdctl(endpoint, 'get', 'a', `--consistency=${consistency}`));
      }
      lines.push(await compareAndPut(endpoint), await etcdctl(endpoint, 'get', 'a', '--consistency=s'));
      const streamed = await etcdctl(endpoint, 'get', 'a', '--stream').catch(errorText);
      return [...lines, /code = Unimplemented/.test(streamed) ? 'not streamed' : streamed];
    },
  },
  {
    name: 'the proxy supports self-signed certificates and profiles',
    expected: [
      'OK',
      'a\n1',
      '/debug/pprof/ 200',
      '/debug/pprof/cmdline 200',
      '/debug/pprof/no-such 404',
      'cert.pem key.pem',
    ],
    run: async (context) => {
      const { endpoint, data } = await context.start('--auto-tls', '--enable-pprof');
      const tls = ['--insecure-transport=false', '--insecure-skip-tls-verify'];
      const secure = `https://${endpoint}`;
      const lines = [await etcdctl(secure, ...tls, 'put', 'a', '1'), await etcdctl(secure, ...tls, 'get', 'a')];
      for (const path of ['/debug/pprof/', '/debug/pprof/cmdline', '/debug/pprof/no-such']) {
        lines.push(`${path} ${(await fetchPage(endpoint, path, true)).status}`);
      }
      const files = readdirSync(join(data, 'fixtures', 'proxy'));
      return [...lines, files.sort().join(' ')];
    },
  },
  {
    name: 'the proxy rejects invalid flags',
    expected: [
      '1 invalid resolver-ttl 0',
      '1 invalid resolver-prefix ""',
      '1',
      '1 selfSignedCertValidity is invalid,it should be greater than 0',
    ],
    run: async ({ kind }) => {
      const lines: string[] = [];
      const wrong = [['--resolver-prefix=x'], ['--resolver-ttl=1'], ['--no-such-flag']];
      for (const flags of [...wrong, ['--auto-tls', '--self-signed-cert-validity=0']]) {
        const program = serverProgram(kind);
        if (!program.found) throw new Error(program.reason);
        const { stdout, stderr, exit } = await run(program.command, [...program.args, 'grpc-proxy', 'start', ...flags]);
        const [text = ''] = /invalid resolver.*|selfSigned.*/.exec(`${stdout}${stderr}`) ?? [];
        lines.push(`${exit} ${text}`.trim());
      }
      return lines;
    },
  },
];

export async function startProxy(
  kind: ServerKind,
  directory: string,
  backend: string,
  flags: readonly string[],
): Promise<Proxy> {
  const program = serverProgram(kind);
  if (!program.found) throw new Error(program.reason);
  const [port] = await freePorts(1);
  const endpoint = `127.0.0.1:${port}`;
  const own = [`--endpoints=${backend}`, `--listen-addr=${endpoint}`, `--advertise-client-url=${endpoint}`];
  const data = join(directory, `proxy-${port}`);
  mkdirSync(data);
  const args = [...program.args, 'grpc-proxy', 'start', ...own, `--data-dir=${data}`, ...flags];
  const child = new Child(program.command, args, { cwd: data });
  await waitUntil('the proxy to serve', TIMEOUT_MS, async () => {
    if (child.exit !== undefined) throw new Error(`the proxy exited: ${child.stderr}`);
    return fetchPage(endpoint, '/health', flags.includes('--auto-tls')).then(
      ({ status }) => status === 200,
      () => false,
    );
  });
  return { endpoint, data, child };
}

async function runScenario(scenario: Scenario, kind: ServerKind): Promise<string> {
  const directory = scratchDir('proxy');
  const server = await launchFresh(kind, directory);
  const children: Child[] = [];
  try {
    const context: ProxyContext = {
      kind,
      server,
      start: async (...flags) => {
        const proxy = await startProxy(kind, directory, server.endpoint, flags);
        children.push(proxy.child);
        return proxy;
      },
    };
    return (await scenario.run(context)).join('\n');
  } finally {
    for (const child of children) child.signal('SIGKILL');
    await server.stop();
    removeScratchDir(directory);
  }
}

/** Runs each scenario with the reference and with the server under test. Both must give the expected result. */
export async function runProxySuite(options: Options, report: Report): Promise<void> {
  for (const scenario of scenarios) {
    const name = `proxy ${scenario.name}`;
    if (!name.includes(options.filter)) continue;
    for (const kind of [options.reference, options.serverUnderTest]) {
      await report.guard(`${name}, ${kind}`, async () => {
        const found = await runScenario(scenario, kind);
        const expected = scenario.expected.join('\n');
        if (found === expected) report.pass(`${name}, ${kind}`);
        else report.fail(`${name}, ${kind}`, `expected\n${expected}\nfound\n${found}`);
      });
    }
  }
}

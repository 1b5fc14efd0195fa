import assert from 'node:assert/strict';
import { test } from 'node:test';
import { certificateHeader, certificateUserHeader } from '@quorate/api';
import { noMetrics, silentLogger } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { double } from '@quorate/base/testing';
import type { Peer } from '@quorate/transport';
import { cleanPath } from './clean-path.ts';
import { DebugPages } from './debug-pages.ts';
import { Health, type HealthSource } from './health.ts';
import { HttpRouter, type HttpRouterDeps, type HttpRouterOptions, makeMetricsHandler } from './http-router.ts';
import type { HttpRequest, HttpResponse } from './http-types.ts';
import type { JsonGateway } from './json/json-gateway.ts';
import { MetricsPage } from './metrics-page.ts';
import { StaticFiles } from './static-files.ts';
import { FakeExchange } from './testing/fake-exchange.ts';

const healthy: HealthSource = {
  alarms: () => [],
  hasLeader: () => true,
  isLearner: () => false,
  checkRead: async () => {},
};

const profiles = { heap: 0, cpu: 0 };
const debugSource = {
  variables: () => ({ b: '[1]', a: '{}' }),
  profileCpu: async () => `{"cpu":${++profiles.cpu}}`,
  profileHeap: async () => `{"heap":${++profiles.heap}}`,
};

const gateway = double<JsonGateway>({
  serve: (request: HttpRequest, response: FakeExchange) => response.send(200, [], `gateway ${request.target}`),
});

const metricsPageOf = (expose: () => string) =>
  new MetricsPage({
    clock: new NodeClock(),
    metrics: noMetrics,
    expose,
    exposeProtobuf: () => new Uint8Array(0),
    gzip: async (bytes) => Uint8Array.of(bytes.length),
  });

interface Setup extends Partial<HttpRouterOptions> {
  readonly source?: HealthSource;
  readonly deps?: Partial<HttpRouterDeps>;
  readonly profiles?: boolean;
}

function depsOf({ source = healthy, deps = {}, profiles: hasProfiles = false }: Setup): HttpRouterDeps {
  return {
    health: new Health({ source, metrics: noMetrics, logger: silentLogger }),
    metricsPage: metricsPageOf(() => 'x 1\n'),
    versions: { clusterVersion: () => '3.7.0', storageVersion: () => undefined },
    debug: new DebugPages(debugSource, { profiles: hasProfiles }),
    gateway,
    usesCertificateNames: () => false,
    logger: silentLogger,
    ...deps,
  };
}

async function serveExchange(exchange: FakeExchange, setup: Setup = {}): Promise<FakeExchange> {
  const { corsOrigins = ['*'], hosts = ['*'] } = setup;
  new HttpRouter(depsOf(setup), { corsOrigins, hosts }).serve(exchange.request, exchange);
  await exchange.completed;
  return exchange;
}

const get = (target: string, setup: Setup = {}) => serveExchange(new FakeExchange('GET', target), setup);

test('/health returns true, or the reason why the member is not healthy', async () => {
  const healthyExchange = await get('/health');
  assert.deepEqual([healthyExchange.status, healthyExchange.body], [200, '{"health":"true","reason":""}']);
  const alarmed: Setup = { source: { ...healthy, alarms: () => ['NOSPACE', 'CORRUPT'] } };
  const unhealthy = await get('/health', alarmed);
  assert.deepEqual([unhealthy.status, unhealthy.body], [503, '{"health":"false","reason":"ALARM NOSPACE"}\n']);
  assert.match((await get('/health?exclude=NOSPACE', alarmed)).body, /ALARM CORRUPT/);
  assert.equal((await get('/health?exclude=NOSPACE&exclude=CORRUPT', alarmed)).status, 200);
  const leaderless: Setup = { source: { ...healthy, hasLeader: () => false } };
  assert.match((await get('/health', leaderless)).body, /RAFT NO LEADER/);
  assert.equal((await get('/health?serializable=true', leaderless)).status, 200);
  assert.equal((await get('/health?serializable=1', leaderless)).status, 503);
  const failing: Setup = { source: { ...healthy, checkRead: () => Promise.reject(new Error('timed out')) } };
  assert.match((await get('/health', failing)).body, /"RANGE ERROR:timed out"/);
});

test('/readyz and /livez run their checks', async () => {
  assert.equal((await get('/livez')).body, 'ok\n');
  const all = '[+]data_corruption ok\n[+]serializable_read ok\n[+]linearizable_read ok\n[+]non_learner ok\nok\n';
  assert.equal((await get('/readyz?verbose=false')).body, all);
  const learner: Setup = { source: { ...healthy, isLearner: () => true } };
  const refused = await get('/readyz', learner);
  assert.equal(refused.status, 503);
  assert.match(refused.body, /^\[\+\]data_corruption ok\n.*\[-\]non_learner failed: not supported for learner\n\n$/s);
  assert.equal((await get('/readyz?exclude=non_learner&exclude=nonsense', learner)).status, 200);
  assert.equal((await get('/readyz/non_learner?exclude=non_learner', learner)).status, 503);
  assert.equal((await get('/readyz/serializable_read?verbose', learner)).body, '[+]serializable_read ok\nok\n');
  for (const path of ['/readyz/nonsense', '/readyz/', '/livez/non_learner', '/health/']) {
    assert.equal((await get(path)).status, 404, path);
  }
});

test('pages that depend on the method reject all methods but GET', async () => {
  for (const path of ['/health', '/livez', '/readyz/non_learner', '/version', '/debug/vars']) {
    for (const method of ['HEAD', 'POST']) {
      const { status, body, headers } = await serveExchange(new FakeExchange(method, path));
      assert.deepEqual([status, body, headers.Allow], [405, 'Method Not Allowed\n', 'GET'], `${method} ${path}`);
    }
  }
  assert.equal((await serveExchange(new FakeExchange('POST', '/metrics'))).body, 'x 1\n');
});

test('the version, metrics and variables are served, and an unknown path is not found', async () => {
  assert.equal((await get('/version')).body, '{"etcdserver":"3.7.5","etcdcluster":"3.7.0","storage":"unknown"}');
  assert.equal((await get('/debug/vars')).body, '{\n"a": {},\n"b": [1]\n}\n');
  assert.deepEqual([(await get('/nothing')).status, (await get('/nothing')).body], [404, '404 page not found\n']);
  for (const [accept, zipped] of [
    ['gzip', true],
    ['deflate, gzip;q=0.5', true],
    ['gzip;q=0', false],
    ['br', false],
  ] as const) {
    const { headers } = await serveExchange(new FakeExchange('GET', '/metrics', { 'accept-encoding': accept }));
    assert.equal(headers['Content-Encoding'] === 'gzip', zipped, accept);
  }
});

test('a request that fails while the member stops gets an error response', async () => {
  const broken = () => {
    throw new Error('closed');
  };
  for (const [path, setup] of [
    ['/health', { source: { ...healthy, alarms: broken } }],
    ['/metrics', { deps: { metricsPage: metricsPageOf(broken) } }],
  ] as const) {
    assert.deepEqual([(await get(path, setup)).status, (await get(path, setup)).body], [500, 'closed\n']);
  }
});

test('the JSON gateway serves /v3/ and /v3beta/, and without it these paths are not found', async () => {
  assert.equal((await get('/v3/kv/range')).body, 'gateway /v3/kv/range');
  assert.equal((await get('/v3beta/kv/range')).body, 'gateway /v3/kv/range');
  const without: Setup = { deps: { gateway: undefined } };
  for (const path of ['/v3/kv/range', '/v3']) assert.equal((await get(path, without)).body, '404 page not found\n');
});

test('a request for an unclean path is redirected', async () => {
  for (const [path, clean] of [
    ['/', '/'],
    ['', '/'],
    ['//a', '/a'],
    ['/a//b/', '/a/b/'],
    ['/a/../b/./c', '/b/c'],
    ['/../..', '/'],
  ] as const) {
    assert.equal(cleanPath(path), clean, path);
  }
  const sent = await get('//health?a=1&b=2');
  assert.deepEqual([sent.status, sent.headers.Location], [307, '/health?a=1&b=2']);
  assert.equal(sent.body, '<a href="/health?a=1&amp;b=2">Temporary Redirect</a>.\n\n');
  const posted = await serveExchange(new FakeExchange('POST', '/v3'));
  assert.deepEqual([posted.status, posted.headers.Location, posted.body], [307, '/v3/', '']);
});

test('CORS headers allow any origin or the listed ones', async () => {
  const from = (origin: string) => new FakeExchange('OPTIONS', '/anything', { origin });
  const any = await serveExchange(from('http://a:1'));
  assert.deepEqual([any.status, any.body], [200, '']);
  assert.deepEqual(any.headers, {
    'Access-Control-Allow-Headers': 'accept, content-type, authorization',
    'Access-Control-Allow-Methods': 'POST, GET, OPTIONS, PUT, DELETE',
    'Access-Control-Allow-Origin': '*',
  });
  const corsOrigins = ['http://a:1'];
  const listed = await serveExchange(from('http://a:1'), { corsOrigins });
  assert.equal(listed.headers['Access-Control-Allow-Origin'], 'http://a:1');
  for (const origin of ['http://b:1', '*', '']) {
    const other = await serveExchange(from(origin), { corsOrigins });
    assert.deepEqual([other.status, other.headers], [200, {}], origin);
  }
  assert.deepEqual((await serveExchange(from('x'), { corsOrigins: [] })).headers, {});
});

test('a request without TLS needs an allowed host name', async () => {
  const hosts = ['example.com', '::1'];
  const to = (host: string, more: Partial<HttpRequest> = {}) =>
    serveExchange(new FakeExchange('GET', '/health', { host }, more), { hosts });
  assert.equal((await to('example.com:99')).status, 200);
  assert.equal((await to('[::1]:99')).status, 200);
  const refused = await to('evil.example:99');
  assert.deepEqual([refused.status, refused.headers['Access-Control-Allow-Origin']], [421, undefined]);
  assert.match(refused.body, /"evil\.example".*CVE-2018-5702/s);
  assert.equal((await to('evil.example', { secure: true })).status, 200);
});

test('the gateway rejects a client that authenticates with the common name of its certificate', async () => {
  const named = { secure: true, commonName: 'root' };
  const deps = { usesCertificateNames: () => true };
  const refused = await serveExchange(new FakeExchange('POST', '/v3/kv/range', {}, named), { deps });
  assert.deepEqual([refused.status, /CommonName/.test(refused.body)], [400, true]);
  assert.equal((await serveExchange(new FakeExchange('GET', '/health', {}, named), { deps })).status, 200);
  assert.equal((await serveExchange(new FakeExchange('POST', '/v3/kv/range', {}, named))).status, 200);
});

test('profiles are served only if they are enabled', async () => {
  assert.equal((await get('/debug/pprof/')).status, 404);
  const setup = { profiles: true };
  assert.equal((await get('/debug/pprof', setup)).headers.Location, '/debug/pprof/');
  assert.equal((await get('/debug/pprof/cmdline', setup)).body, 'quorate');
  assert.match((await get('/debug/pprof/profile?seconds=1', setup)).body, /^\{"cpu":1\}$/);
  assert.match((await get('/debug/pprof/heap', setup)).body, /^\{"heap":1\}$/);
  assert.equal((await get('/debug/pprof/profile?seconds=1000', setup)).status, 400);
  assert.equal((await get('/debug/pprof/nothing', setup)).status, 404);
});

test('only one profile is recorded at a time', async () => {
  let release: (text: string) => void = () => {};
  const slow = new Promise<string>((resolve) => {
    release = resolve;
  });
  const debug = new DebugPages({ ...debugSource, profileCpu: () => slow }, { profiles: true });
  const first = get('/debug/pprof/profile', { deps: { debug } });
  assert.equal((await get('/debug/pprof/heap', { deps: { debug } })).status, 500);
  release('{}');
  assert.equal((await first).status, 200);
  assert.equal((await get('/debug/pprof/heap', { deps: { debug } })).status, 200);
});

test('simultaneous scrapes share one page, and a later scrape gets a new one', async () => {
  let pages = 0;
  const setup = { deps: { metricsPage: metricsPageOf(() => `x ${++pages}`) } };
  const scrape = async () => (await serveExchange(new FakeExchange('GET', '/metrics'), setup)).body;
  assert.deepEqual(await Promise.all([scrape(), scrape(), scrape()]), ['x 1', 'x 1', 'x 1']);
  assert.equal(await scrape(), 'x 2');
});

test('metrics listeners serve only metrics and health, for any host name', async () => {
  const handler = makeMetricsHandler(depsOf({}));
  for (const [path, status] of [
    ['/metrics', 200],
    ['/health', 200],
    ['/livez', 200],
    ['/readyz/non_learner', 200],
    ['//metrics', 307],
    ['/version', 404],
    ['/v3/kv/range', 404],
  ] as const) {
    const exchange = new FakeExchange('GET', path, { host: 'any' });
    handler(exchange.request, exchange);
    await exchange.completed;
    assert.deepEqual([exchange.status, exchange.headers['Access-Control-Allow-Origin']], [status, undefined], path);
  }
});

test('browsers get the dashboard with a strict policy, and programs the same 404 as before', async () => {
  const files = new Map([['index.html', Buffer.from('<p>')]]);
  const dashboard = await StaticFiles.create('/dashboard/', files, async (bytes) => Uint8Array.of(bytes.length));
  const setup = { deps: { dashboard: async () => dashboard } };
  const get = (target: string, headers: Record<string, string> = {}) =>
    serveExchange(new FakeExchange('GET', target, headers), setup);
  const browser = await get('/', { accept: 'text/html,*/*' });
  assert.deepEqual([browser.status, browser.headers.Location], [302, 'dashboard/']);
  assert.equal((await get('/', { accept: '*/*' })).status, 404);
  const page = await get('/dashboard/');
  assert.deepEqual([page.status, page.headers['Content-Type']], [200, 'text/html; charset=utf-8']);
  assert.match(page.headers['Content-Security-Policy'] ?? '', /^default-src 'none'; script-src 'self'; /);
  assert.equal((await get('/dashboard/', { 'if-none-match': page.headers.ETag ?? '' })).status, 304);
  assert.equal((await get('/dashboard/', { 'accept-encoding': 'gzip, br' })).headers['Content-Encoding'], 'gzip');
  assert.equal((await get('/dashboard/other.js')).status, 404);
});

test('a request runs as the user of its certificate only if it asks for that, from its own origin and without a proxy', async () => {
  const asks = { [certificateHeader]: '1', host: 'etcd:1' };
  const proxied = ['forwarded', 'via', 'x-forwarded-for', 'x-forwarded-host', 'x-real-ip'].map((name) => ({
    [name]: 'a',
  }));
  const serve = (_: HttpRequest, response: HttpResponse, peer?: Peer) =>
    response.send(200, [], JSON.stringify(peer ?? {}));
  const post = (headers: Record<string, string>, commonName = 'a b') =>
    serveExchange(new FakeExchange('POST', '/v3/kv/range', { ...asks, ...headers }, { secure: true, commonName }), {
      deps: { usesCertificateNames: () => true, gateway: { serve } as JsonGateway },
    });
  for (const headers of [{}, { origin: 'https://etcd:1' }]) {
    const accepted = await post(headers);
    const { secure, certificate } = JSON.parse(accepted.body);
    assert.deepEqual([secure, certificate.commonName, certificate.verified], [true, 'a b', true]);
    // Without CORS headers no other page can read the response.
    assert.deepEqual(accepted.headers, { [certificateUserHeader]: 'a%20b' });
  }
  for (const headers of [{ origin: 'https://other:1' }, { origin: 'http://etcd:1' }, ...proxied])
    assert.equal((await post(headers)).status, 400, JSON.stringify(headers));
  assert.equal((await post({}, '')).body, '{}');
});

test('each check reads with its own consistency, and only the alarm CORRUPT makes a member unready', async () => {
  const checkRead = async (serializable: boolean) => assert.ok(serializable, 'no majority');
  const statuses = (source: Partial<HealthSource>) =>
    Promise.all(
      ['/livez', '/readyz', '/health', '/health?serializable=true'].map(
        async (path) => (await get(path, { source: { ...healthy, ...source } })).status,
      ),
    );
  assert.deepEqual(await statuses({ checkRead }), [200, 503, 503, 200]);
  assert.deepEqual(await statuses({ alarms: () => ['NOSPACE'] }), [200, 200, 503, 503]);
  assert.deepEqual(await statuses({ alarms: () => ['CORRUPT'] }), [200, 503, 503, 503]);
});

test('a profile takes more than 0 and at most 300 seconds, and the folder lists the profiles', async () => {
  const debug = new DebugPages({ ...debugSource, profileCpu: async (seconds) => `${seconds}` }, { profiles: true });
  const results = [];
  for (const query of ['', '?seconds=0', '?seconds=300', '?seconds=301', '?seconds=x']) {
    const { status, body } = await get(`/debug/pprof/profile${query}`, { deps: { debug } });
    results.push(status === 200 ? body : status);
  }
  assert.deepEqual(results, ['30', 400, '300', 400, 400]);
  assert.match((await get('/debug/pprof/', { deps: { debug } })).body, /^cmdline\nheap/);
  for (const path of ['/debug/other/cmdline', '/debug/requests'])
    assert.equal((await get(path, { deps: { debug } })).status, 404);
  assert.equal((await get('/debug/pprof')).status, 404);
});

test('the dashboard is only for GET, and is not found in a program without its files', async () => {
  const setup = { deps: { dashboard: async () => undefined } };
  for (const [method, path, status] of [
    ['GET', '/dashboard', 302],
    ['POST', '/dashboard', 404],
    ['POST', '/dashboard/', 405],
    ['GET', '/dashboard/', 404],
    ['GET', '/version', 200],
  ] as const)
    assert.equal(
      (await serveExchange(new FakeExchange(method, path, { accept: 'text/html' }), setup)).status,
      status,
      `${method} ${path}`,
    );
  assert.equal((await get('/dashboard/')).body, '404 page not found\n');
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Clock, silentLogger } from '@quorate/base';
import { makeConfig } from './config.ts';
import { parseArguments } from './parse.ts';
import type { UrlMatcherDeps } from './url-match.ts';
import { verifyJoin, verifyNewCluster } from './verify-bootstrap.ts';

/** The time advances only when a timer is set. */
class SteppingClock implements Clock {
  private now = 0;
  nowMs = (): number => this.now;
  wallMs = (): number => this.now;
  setTimer(delayMs: number, callback: () => void) {
    this.now += delayMs;
    queueMicrotask(callback);
    return { cancel() {} };
  }
  defer = (callback: () => void): void => queueMicrotask(callback);
}

const addresses = new Map([
  ['a.example', '10.0.0.1'],
  ['b.example', '10.0.0.2'],
]);

/** Resolves the addresses above after `failures` failed lookups. */
function depsWith(failures = 0): UrlMatcherDeps & { lookups: number; readonly clock: SteppingClock } {
  const deps = {
    clock: new SteppingClock(),
    logger: silentLogger,
    lookups: 0,
    resolver: {
      resolve: (host: string) => {
        deps.lookups++;
        const address = addresses.get(host);
        return address === undefined || deps.lookups <= failures
          ? Promise.reject(new Error(`lookup ${host}: no such host`))
          : Promise.resolve(address);
      },
    },
  };
  return deps;
}

const config = (...args: string[]) => makeConfig(parseArguments(args));

/** Returns the flags of a member that advertises port 1 of `host`, and that the initial cluster lists as 10.0.0.1. */
const advertising = (host: string) => [
  `--initial-advertise-peer-urls=http://${host}:1`,
  '--initial-cluster=default=http://10.0.0.1:1',
];

const expectRefusal = (deps: UrlMatcherDeps, args: string[], message: string | RegExp) =>
  assert.rejects(async () => verifyNewCluster(deps, config(...args)), { message });

test('a new cluster must contain this member with exactly the URLs that it advertises, and no URL twice', async () => {
  const deps = depsWith();
  await verifyNewCluster(deps, config());
  await verifyNewCluster(deps, config('--name=a'));
  const refusals = {
    '--name=a --initial-cluster=b=http://localhost:2380': `couldn't find local name "a" in the initial cluster configuration`,
    '--initial-advertise-peer-urls=http://localhost:9':
      '--initial-cluster has default=http://localhost:2380 but missing from --initial-advertise-peer-urls=http://localhost:9 ' +
      '(resolved urls: "http://localhost:9" != "http://localhost:2380")',
    '--initial-advertise-peer-urls=http://localhost:2380,http://localhost:9 --initial-cluster=default=http://localhost:2380':
      '--initial-advertise-peer-urls has http://localhost:9 but missing from ' +
      '--initial-cluster=default=http://localhost:2380,default=http://localhost:9',
    '--initial-cluster=default=http://localhost:2380,b=http://localhost:2380':
      'initial cluster b=http://localhost:2380,default=http://localhost:2380 has duplicate url',
  };
  for (const [flags, message] of Object.entries(refusals)) await expectRefusal(deps, flags.split(' '), message);
  assert.equal(deps.lookups, 0);
});

test('URLs match if their host names have the same IP address, and a failed lookup is repeated', async () => {
  const deps = depsWith(3);
  await verifyNewCluster(deps, config(...advertising('a.example')));
  assert.deepEqual([deps.lookups, deps.clock.nowMs()], [4, 3_000]);
  const mismatch = /missing from .* \(resolved urls: "http:\/\/10\.0\.0\.2:1" != "http:\/\/10\.0\.0\.1:1"\)$/;
  await expectRefusal(deps, advertising('b.example'), mismatch);
});

test('an IP address matches in all its spellings', async () => {
  const deps = depsWith();
  for (const [one, other] of [
    ['[::1]', '[0:0:0:0:0:0:0:1]'],
    ['[2001:DB8::A]', '[2001:0db8:0:0::000a]'],
    ['127.0.0.1', '[::ffff:127.0.0.1]'],
    ['127.0.0.1', '[::FFFF:7f00:1]'],
  ] as const) {
    const made = config(
      `--initial-advertise-peer-urls=http://a.example:1,http://${one}:2`,
      `--initial-cluster=default=http://${other}:2,default=http://10.0.0.1:1`,
    );
    await assert.doesNotReject(verifyNewCluster(deps, made), other);
    // Member ids are hashes of the URLs as the user wrote them.
    assert.ok(made.initialCluster.get('default')?.includes(`http://${other}:2`), other);
  }
});

test('lookups fail after 30 seconds', async () => {
  const deps = depsWith();
  const unresolved = /\(failed to resolve "http:\/\/c\.example:1" \(lookup c\.example: no such host\)\)$/;
  await expectRefusal(deps, advertising('c.example'), unresolved);
  assert.deepEqual([deps.lookups, deps.clock.nowMs()], [31, 30_000]);
});

test('a member that joins a cluster must be in the initial cluster, but may advertise other URLs', () => {
  verifyJoin(config('--initial-advertise-peer-urls=http://localhost:9'));
  assert.throws(() => verifyJoin(config('--name=a', '--initial-cluster=b=http://localhost:1')), {
    code: 'bootstrap/config',
    message: `couldn't find local name "a" in the initial cluster configuration`,
  });
  assert.throws(() => verifyJoin(config('--initial-cluster=default=http://h:1,b=http://h:1')), /has duplicate url/);
});

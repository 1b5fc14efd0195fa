import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HostsFile, reverseName } from './hosts-file.ts';
import { parseNsswitch, sourcesOf } from './name-sources.ts';
import { parseResolvConf, searchOrder } from './resolv-conf.ts';

test('resolv.conf gives three servers, its last search list and its options', () => {
  const text = `; comment
nameserver 10.0.0.1 # comment
nameserver name.example
nameserver\tfd00::1\r
nameserver 10.0.0.3
nameserver 10.0.0.4
domain old.example
search a.example. . b.example
options ndots:2 edns0 timeout:x
options ndots:5 attempts:3`;
  assert.deepEqual(parseResolvConf(text, 'host.c.example', {}), {
    servers: ['10.0.0.1', 'fd00::1', '10.0.0.3'],
    search: ['a.example', 'b.example'],
    ndots: 5,
    timeoutMs: 5_000,
    attempts: 3,
  });
});

test('resolv.conf has the defaults, the limits and the variables of glibc', () => {
  const defaults = { servers: [], search: ['c.example'], ndots: 1, timeoutMs: 5_000, attempts: 2 };
  assert.deepEqual(parseResolvConf('', 'host.c.example', {}), defaults);
  assert.deepEqual(parseResolvConf('', 'host', {}).search, []);
  const env = { LOCALDOMAIN: 'x y', RES_OPTIONS: 'ndots:99 timeout:99 attempts:0' };
  const limited = { servers: [], search: ['x', 'y'], ndots: 15, timeoutMs: 30_000, attempts: 1 };
  assert.deepEqual(parseResolvConf('search a\noptions ndots:2', 'host', env), limited);
});

test('a server that needs TCP or a zone is left to the system', () => {
  for (const text of ['nameserver 10.0.0.1\noptions use-vc', 'nameserver 10.0.0.1\nnameserver fe80::1%eth0'])
    assert.deepEqual(parseResolvConf(text, 'host', {}).servers, []);
});

test('a server without a specific address is this machine', () => {
  assert.deepEqual(parseResolvConf('nameserver 0.0.0.0\nnameserver ::', 'host', {}).servers, ['127.0.0.1', '::1']);
});

test('the dots of a name decide whether the search list comes first, last or not at all', () => {
  const conf = { search: ['x', 'y'], ndots: 2 };
  assert.deepEqual(searchOrder('a.b', conf), ['a.b.x', 'a.b.y', 'a.b']);
  assert.deepEqual(searchOrder('a.b.c', conf), ['a.b.c', 'a.b.c.x', 'a.b.c.y']);
  assert.deepEqual(searchOrder('a.', conf), ['a']);
});

const hosts = new HostsFile(`# 10.0.0.1 comment.example
10.0.0.1\tm1.peers.example  m1 # first.example\r

  10.0.0.11 m11.others.example
::ffff:10.0.0.1 again.example m1
FD00:0:0:0:0:0:0:2 m2.peers.example M1
10.0.0.3
not-an-address 10.0.0.3`);

test('an address has all names of all its lines in the hosts file', () => {
  assert.deepEqual(hosts.namesOf('10.0.0.1'), ['m1.peers.example', 'm1', 'again.example', 'm1']);
  assert.deepEqual(hosts.namesOf('fd00::2'), ['m2.peers.example', 'M1']);
  assert.deepEqual(hosts.namesOf('10.0.0.3'), []);
});

test('a name has the addresses of all its lines, and localhost needs no line', () => {
  assert.deepEqual(hosts.addressesOf('M1.'), ['10.0.0.1', 'fd00::2']);
  assert.deepEqual(hosts.addressesOf('first.example'), []);
  assert.deepEqual(hosts.addressesOf('localhost'), ['127.0.0.1', '::1']);
  assert.deepEqual(new HostsFile('127.0.0.2 localhost').addressesOf('localhost'), ['127.0.0.2']);
});

test('the reverse name of an address has its digits from the last to the first', () => {
  assert.equal(reverseName('::ffff:10.0.0.1'), '1.0.0.10.in-addr.arpa');
  assert.equal(reverseName('fe80::1:2a%eth0'), `a.2.0.0.1.${'0.'.repeat(23)}0.8.e.f.ip6.arpa`);
});

test('nsswitch.conf leaves a name to the system only where another source may know it', () => {
  const debian = 'files mdns4_minimal [NOTFOUND=return] dns myhostname # ldap';
  const fedora = 'files myhostname resolve [!UNAVAIL=return] dns';
  for (const [line, name, expected] of [
    ['', 'a', 'files dns'],
    ['dns files', 'a', 'dns files'],
    ['files ldap dns', 'a', 'files other dns'],
    [debian, 'a.svc.cluster.local', 'files dns'],
    [debian, 'printer.local.', 'files local dns'],
    [debian, 'OWN', 'files dns local'],
    [fedora, 'a.localhost', 'files local dns'],
    [fedora, 'a.example', 'files other dns'],
  ] as const) {
    const services = parseNsswitch(`#hosts: nis\npasswd: files\nhosts: ${line}\nrpc: db`);
    assert.equal(sourcesOf(name, services, 'own').join(' '), expected, `${name} with ${line}`);
  }
});

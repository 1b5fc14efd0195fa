import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { makeConfig } from '../../config/config.ts';
import { parseArguments } from '../../config/parse.ts';
import { FakePeers, firstStartDeps } from '../bootstrap/testing/peers.ts';
import { discoverByRegistry, discoverBySrv } from './discover-cluster.ts';

const configAt = (url: string) => makeConfig(parseArguments(['--name=me', `--initial-advertise-peer-urls=${url}`]));

test('members from SRV records must have certificates for the domain, unless a CA file or plain HTTP is used', async () => {
  const discover = (scheme: string, trustedCaFile: string, host = '10.0.0.1') => {
    const config = configAt(`${scheme}://${host}:2380`);
    const service = `_etcd-server${scheme === 'https' ? '-ssl' : ''}._tcp.a.test`;
    const records = async (name: string) =>
      name === service ? [1, 2].map((i) => ({ target: `10.0.0.${i}`, port: 2380 })) : [];
    return discoverBySrv(
      { logger: silentLogger, resolver: { records, address: async (name) => name } },
      {
        ...config,
        discovery: { ...config.discovery, srvDomain: 'a.test' },
        peerTls: { ...config.peerTls, trustedCaFile },
      },
    );
  };
  for (const [name, scheme, trustedCaFile, serverName] of [
    ['HTTPS without a CA file', 'https', '', 'a.test'],
    ['HTTPS with a CA file', 'https', 'ca.pem', ''],
    ['plain HTTP', 'http', '', ''],
  ] as const) {
    const { initialCluster, peerTls } = await discover(scheme, trustedCaFile);
    assert.deepEqual([[...initialCluster.keys()].sort(), peerTls.serverName], [['0', 'me'], serverName], name);
  }
  await assert.rejects(discover('http', '', '10.0.0.3'), {
    code: 'config/start',
    message: /cannot find local etcd member "me"/,
  });
});

test('a new member registers and gets the registered cluster, and a member of an existing cluster does not register', async () => {
  const own = 'http://10.0.0.1:2380';
  const discover = (initialClusterState: 'new' | 'existing', other = 'other=http://10.0.0.2:2380') => {
    const entries = [{ key: 'other', value: other, createRevision: 1 }];
    const registry = {
      get: async () => '2',
      list: async () => ({ entries, revision: 2 }),
      put: async (key: string, value: string) => void entries.push({ key, value, createRevision: 2 }),
      changed: async () => assert.fail(),
    };
    const config = configAt(own);
    const discovery = { ...config.discovery, v3: { ...config.discovery.v3, token: 't' } };
    return discoverByRegistry(
      { ...firstStartDeps(new FakePeers({})), registry },
      { ...config, discovery, initialClusterState },
    );
  };
  for (const [state, size] of [
    ['new', 2],
    ['existing', 1],
  ] as const) {
    const { initialCluster, initialClusterToken } = await discover(state);
    assert.deepEqual([initialCluster.size, initialCluster.get('me'), initialClusterToken], [size, [own], 't']);
  }
  await assert.rejects(discover('new', 'other=no URL'), { code: 'config/start' });
});

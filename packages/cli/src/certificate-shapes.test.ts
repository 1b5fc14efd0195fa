import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { CertificateFolder, makeCertificateShapes, serveShape } from '@quorate/tls/testing';
import { readMetrics } from './ctl/metrics.ts';
import { discoverServers } from './discover-servers.ts';

const files = new CertificateFolder();
after(() => files.remove());

const verdicts = new Map([
  ['only the intermediate is trusted', true],
  ['a sibling of the intermediate is trusted', false],
  ['the host only as the common name', false],
]);

for (const shape of makeCertificateShapes((name) => verdicts.has(name))) {
  const verb = verdicts.get(shape.name) ? 'accepts' : 'rejects';

  test(`the reader of metrics ${verb} a server: ${shape.name}`, async (t) => {
    const server = await serveShape(shape);
    t.after(server.close);
    // The server sends no response.
    await assert.rejects(readMetrics(server.url, { ca: files.write(shape.ca) }, 10_000));
    assert.equal(await server.isAccepted, verdicts.get(shape.name));
  });

  test(`the discovery by SRV records ${verb} a server: ${shape.name}`, async (t) => {
    const { port, close } = await serveShape(shape);
    t.after(close);
    const options = {
      discoveryDomain: 'a.test',
      discoverySuffix: '',
      acceptsInsecure: false,
      trustedCaFile: files.write(shape.ca),
    };
    const resolver = { records: async () => [{ target: 'localhost.', port, priority: 0, weight: 0 }] };
    assert.equal((await discoverServers(silentLogger, options, resolver)).length, verdicts.get(shape.name) ? 1 : 0);
  });
}

/// <reference lib="dom" />
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, before, describe, test } from 'node:test';
import { CleanupStack } from '@quorate/base';
import { type Client, connect } from '@quorate/client';
import { launch, prepareServer, scratchDir, skipWithout } from '@quorate/harness';
import type { Page } from 'playwright-core';
import { findChromium, launchChromium } from '../../testing/browser.ts';
import { quorate, startDashboardCommand } from '../../testing/processes.ts';

const chromium = findChromium();
const skip = chromium === undefined && skipWithout({ found: false, reason: 'no Chromium on PATH' });

/** Runs in the page. Writes a key, and returns the ways in which the page could read. */
async function useServer([server, key]: readonly [string, string]): Promise<string[]> {
  const body = JSON.stringify({ key: btoa(key) });
  const succeeds = (path: string, init = {}) =>
    fetch(server + path, init).then(
      ({ ok }) => ok,
      () => false,
    );
  await succeeds('/v3/kv/put', { method: 'POST', body, mode: 'no-cors' });
  const socket = new WebSocket(`${server.replace('http', 'ws')}/v3/watch`);
  const ways = {
    socket: await new Promise((resolve) => {
      socket.onopen = () => resolve(true);
      socket.onclose = () => resolve(false);
    }),
    range: await succeeds('/v3/kv/range', { method: 'POST', body }),
    version: await succeeds('/version'),
  };
  return Object.entries(ways).flatMap(([way, works]) => (works ? way : []));
}

describe('web pages in a browser', { skip }, () => {
  const cleanup = new CleanupStack();
  const ports = { site: 0, member: 0, peer: 0, command: 0 };
  let page: Page;
  let client: Client;

  before(async () => {
    const site = createServer((_request, response) => response.setHeader('Content-Type', 'text/html').end());
    await once(cleanup.add(site, () => void site.close()).listen(0, '127.0.0.1'), 'listening');
    ports.site = (site.address() as AddressInfo).port;
    const extraArgs = [`--cors=http://Listed.example:${ports.site}/`];
    const options = await prepareServer('quorate', { command: quorate, dataDir: scratchDir('pages'), extraArgs });
    const member = cleanup.add(await launch(options), (one) => one.kill());
    const command = cleanup.add(await startDashboardCommand([member.clientUrl]), (one) => one.stop());
    client = cleanup.add(connect(member.clientUrl));
    Object.assign(ports, { member: options.clientPort, peer: options.peerPort, command: new URL(command.url).port });
    const flags = ['--no-proxy-server', '--host-resolver-rules=MAP *.example 127.0.0.1'];
    page = await cleanup.add(await launchChromium(chromium ?? '', flags)).newPage();
  });
  after(() => cleanup.close());

  /** Returns what a page at an address can do with a server. */
  async function accessOf(address: string, server: string): Promise<string[]> {
    await page.goto(address);
    const key = `${address} ${server}`;
    const ways = await page.evaluate(useServer, [server, key] as const);
    return (await client.get(key)) === undefined ? ways : [...ways, 'put'];
  }

  test("a listed origin and the member's own origin have access", async () => {
    const all = ['socket', 'range', 'version', 'put'];
    const member = `http://127.0.0.1:${ports.member}`;
    assert.deepEqual(await accessOf(`http://listed.example:${ports.site}`, member), all);
    assert.deepEqual(await accessOf(`${member}/version`, member), all);
  });

  test('another site and another port have no access', async () => {
    for (const host of ['foreign.example', '127.0.0.1']) {
      for (const port of [ports.member, ports.peer, ports.command])
        assert.deepEqual(await accessOf(`http://${host}:${ports.site}`, `http://127.0.0.1:${port}`), [], host);
    }
  });

  // After the rebinding, the site's script runs in an origin whose name leads to the server. So does this script.
  test('a rebound name has no access', async () => {
    for (const port of [ports.member, ports.peer, ports.command]) {
      const origin = `http://rebound.example:${port}`;
      assert.deepEqual(await accessOf(`${origin}/version`, origin), [], origin);
      await page.getByText('may not use this server under the name "rebound.example"').waitFor();
    }
  });
});

/// <reference lib="dom" preserve="true" />
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { skipWithout } from '@quorate/harness';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { findBrowser } from './browser.ts';
import { etcd } from './cluster.ts';
import type { Cluster } from './cluster-types.ts';
import { Front } from './front.ts';
import { errorsOf } from './page-checks.ts';
import { type DashboardCommand, startDashboardCommand } from './processes.ts';

export interface TestPage<Tested extends Cluster> {
  readonly page: Page;
  readonly cluster: Tested;
  /** The address of the first member. */
  readonly endpoint: string;
  /** The proxy between the page and its server. */
  readonly front: Front;
  /** Opens a view, for example `keys?prefix=/a/`. */
  readonly open: (path: string) => Promise<void>;
}

export interface SuiteOptions<Tested extends Cluster> {
  readonly start: () => Promise<Tested>;
  /** The path of the page begins with it, as behind some proxies, for example `/etcd`. */
  readonly prefix?: string;
  readonly define: (
    testPage: (
      name: string,
      run: (context: TestPage<Tested>) => Promise<void>,
      options?: BrowserContextOptions,
    ) => void,
  ) => void;
}

const stepMs = 20_000;

/**
 * Defines tests that use the dashboard in a browser. A single member of Quorate serves the page itself; for other
 * clusters `quorate dashboard` does. Each test has a page of its own, and fails if the page logs an error.
 */
export function dashboardSuite<Tested extends Cluster>(name: string, options: SuiteOptions<Tested>): void {
  const launch = findBrowser();
  if (launch === undefined) {
    test(name, { skip: skipWithout({ found: false, reason: 'no Chromium on PATH' }) }, () => {});
    return;
  }
  describe(name, () => {
    let cluster: Tested | undefined;
    let command: DashboardCommand | undefined;
    let front: Front | undefined;
    let browser: Browser | undefined;
    before(async () => {
      cluster = await options.start();
      const { endpoints } = cluster;
      if (etcd !== undefined || endpoints.length > 1)
        command = await startDashboardCommand(endpoints, ['--insecure-skip-tls-verify']);
      front = await Front.open(command?.url ?? endpoints[0] ?? '', options.prefix);
      browser = await launch();
    });
    after(async () => {
      await browser?.close();
      await front?.close();
      await command?.stop();
      await cluster?.stop();
    });
    options.define((testName, run, contextOptions) => {
      test(testName, async () => {
        assert.ok(cluster !== undefined && front !== undefined && browser !== undefined);
        front.stopHolding();
        const context = await browser.newContext(contextOptions);
        context.setDefaultTimeout(stepMs);
        const page = await context.newPage();
        const errors = errorsOf(page);
        const { url } = front;
        const open = async (path: string) => void (await page.goto(`${url}#/${path}`));
        await run({ page, cluster, endpoint: cluster.endpoints[0] ?? '', front, open });
        await context.close();
        assert.deepEqual(errors, []);
      });
    });
  });
}

import { onPath } from '@quorate/harness';
import { type Browser, chromium } from 'playwright-core';
import { type LaunchOptions, launchFirefox } from './firefox.ts';

/** Without them, the browser looks for updates and other services of its maker. */
const quietFlags = [
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
];

/** The first one has no user interface of its own, so a new page takes much less time. */
const chromiumNames = ['chromium-headless-shell', 'chromium', 'chromium-browser', 'google-chrome'];
const firefoxNames = ['firefox-esr', 'firefox'];

/** Returns the path of a Chromium on PATH, or undefined. */
export function findChromium(): string | undefined {
  return chromiumNames.map(onPath).find((path) => path !== undefined);
}

/** Returns the path of a Firefox on PATH, or undefined. */
export function findFirefox(): string | undefined {
  return firefoxNames.map(onPath).find((path) => path !== undefined);
}

export function launchChromium(executablePath: string, flags: readonly string[] = []): Promise<Browser> {
  return chromium.launch({ executablePath, args: [...quietFlags, ...flags] });
}

/**
 * Returns the function that starts the browser of the tests, or undefined if there is no Chromium.
 * `TEST_BROWSER=firefox` selects Firefox.
 * @throws if the variable names a browser that is unknown or missing
 */
export function findBrowser(): ((options?: LaunchOptions) => Promise<Browser>) | undefined {
  const name = process.env.TEST_BROWSER || 'chromium';
  if (name === 'chromium') {
    const path = findChromium();
    return path === undefined ? undefined : () => launchChromium(path);
  }
  if (name !== 'firefox') throw new Error(`TEST_BROWSER must be chromium or firefox, not ${name}`);
  const path = findFirefox();
  if (path === undefined)
    throw new Error(`TEST_BROWSER is firefox, but PATH has neither ${firefoxNames.join(' nor ')}`);
  return (options) => launchFirefox(path, options);
}

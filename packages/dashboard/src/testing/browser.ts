import { onPath } from '@quorate/harness';
import { type Browser, chromium } from 'playwright-core';

/** The first one has no user interface of its own, so a new page takes much less time. */
const names = ['chromium-headless-shell', 'chromium', 'chromium-browser', 'google-chrome'];

/** Without them, the browser looks for updates and other services of its maker. */
const quietFlags = [
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
];

/** Returns the path of a Chromium on PATH, or undefined. */
export function findChromium(): string | undefined {
  return names.map(onPath).find((path) => path !== undefined);
}

export function launchChromium(executablePath: string): Promise<Browser> {
  return chromium.launch({ executablePath, args: quietFlags });
}

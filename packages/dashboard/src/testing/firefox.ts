// Playwright drives an unchanged Firefox through WebDriver BiDi. This file fills the gaps between the two.
import type { EventEmitter } from 'node:events';
import { createReadStream, mkdtempSync, readdirSync, renameSync, statSync, watch } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { removeScratchDir, scratchDir } from '@quorate/harness';
import { type Browser, type Download, firefox } from 'playwright-core';

export interface LaunchOptions {
  /** Firefox ignores `reducedMotion` of a context, so it reduces the motion of all pages unless this is set. */
  readonly allowsMotion?: boolean;
}

/** Without them, the browser asks services of its maker. The server counts only with the variable below. */
const quietPreferences = {
  'services.settings.server': 'data:,#remote-settings-dummy/v1',
  'nimbus.rollouts.enabled': false,
};
const quietVariables = { MOZ_REMOTE_SETTINGS_DEVTOOLS: '1' };

export async function launchFirefox(executablePath: string, { allowsMotion }: LaunchOptions = {}): Promise<Browser> {
  skipMediaOverride();
  const downloadsPath = scratchDir('downloads');
  const browser = await firefox.launch({
    executablePath,
    downloadsPath,
    channel: 'moz-firefox',
    env: { ...process.env, ...quietVariables },
    firefoxUserPrefs: {
      ...quietPreferences,
      'ui.prefersReducedMotion': allowsMotion ? 0 : 1,
      'dom.events.testing.asyncClipboard': true,
    },
  });
  const watcher = watch(downloadsPath, () => reportDownloads(browser, downloadsPath));
  browser.on('disconnected', () => {
    watcher.close();
    removeScratchDir(downloadsPath);
  });
  return browser;
}

/** Playwright's connection to Firefox. The package exports the class, but has no types for it. */
interface Transport {
  send(this: Transport, command: { readonly id: number; readonly method: string }): void;
  onmessage?(response: { readonly type: 'success'; readonly id: number; readonly result: object }): void;
}

const patchedTransports = new WeakSet<Transport>();

/**
 * Playwright sets the colour scheme of each new context with a command that Firefox ESR 153 does not have, and no
 * option prevents this. The transport therefore answers the command itself, and Firefox keeps its light scheme.
 */
function skipMediaOverride(): void {
  const { server } = createRequire(import.meta.url)('playwright-core/lib/coreBundle');
  const transport: Transport = server.WebSocketTransport.prototype;
  if (patchedTransports.has(transport)) return;
  patchedTransports.add(transport);
  const { send } = transport;
  transport.send = function (command) {
    if (command.method !== 'emulation.setMediaFeaturesOverride') send.call(this, command);
    else setImmediate(() => this.onmessage?.({ type: 'success', id: command.id, result: {} }));
  };
}

/**
 * Gives the newest page the event `download` for each complete file. Firefox saves a blob, but reports it without an
 * id, and Playwright drops such a report.
 */
function reportDownloads(browser: Browser, folder: string): void {
  const names = readdirSync(folder);
  // Firefox creates an empty file, and replaces it with the `.part` file at the end.
  if (names.some((name) => name.endsWith('.part'))) return;
  for (const name of names) {
    const stats = statSync(join(folder, name), { throwIfNoEntry: false });
    if (!stats?.isFile() || stats.size === 0) continue;
    const path = join(mkdtempSync(join(folder, 'complete-')), name);
    renameSync(join(folder, name), path);
    const download: Partial<Download> = {
      path: async () => path,
      suggestedFilename: () => name,
      createReadStream: async () => createReadStream(path),
    };
    const page = browser.contexts().at(-1)?.pages().at(-1) as EventEmitter | undefined;
    page?.emit('download', download);
  }
}

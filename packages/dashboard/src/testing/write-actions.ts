import type { Page } from 'playwright-core';
import type { KeyValue } from '../gateway/keys.ts';
import { keyValueOf } from '../gateway/keys.ts';
import type { RangeResponse } from '../gateway/messages.ts';
import type { Cluster } from './cluster-types.ts';
import type { TestPage } from './dashboard-suite.ts';
import { grantLease, post, put } from './sample-content.ts';

/** A dialog that is ready for its last click. */
export interface OpenedWrite {
  /** The label of the button. */
  readonly action: string;
  /** It matches the path and the body of the request that writes. */
  readonly request: RegExp;
  readonly isApplied: () => Promise<boolean>;
  /** Makes a change of another client, after which the dialog must show `conflict` instead of writing. */
  readonly interfere: () => Promise<unknown>;
  readonly conflict: RegExp;
  /** The cluster checks the condition, so the change may come while the request is on its way. */
  readonly isAtomic?: boolean;
  /** The page cannot read whether the write is applied. */
  readonly isUncheckable?: boolean;
  /** The dialog stays open after the write, and shows this. */
  readonly nextSteps?: RegExp;
  readonly cleanUp?: () => Promise<unknown>;
}

/** Prepares the cluster and opens a dialog. `name` is different in each call. */
export type WriteAction = (context: TestPage<Cluster>, name: string) => Promise<OpenedWrite>;

export const click = (page: Page, name: string): Promise<void> =>
  page.getByRole('button', { name, exact: true }).click();
export const confirm = (page: Page, text: string): Promise<void> => page.getByLabel(/^Type .* to confirm$/).fill(text);

export async function storedKey(endpoint: string, key: string): Promise<KeyValue | undefined> {
  return (await post<RangeResponse>(endpoint, 'kv/range', { key: btoa(key) })).kvs?.map(keyValueOf)[0];
}

/** Returns what all writes of a key have in common. */
const keyWrite = (endpoint: string, key: string, action: string, expected: string | undefined) => ({
  action,
  request: /request_(put|delete_range)/,
  isApplied: async () => (await storedKey(endpoint, key))?.value === expected,
  interfere: () => put(endpoint, key, 'theirs'),
  conflict: /This key has changed meanwhile/,
  isAtomic: true,
});

const copyAction =
  (action: string): WriteAction =>
  async ({ page, open, endpoint }, name) => {
    await put(endpoint, name, 'old');
    await open(`keys?key=${name}`);
    await click(page, `${action}…`);
    await page.getByLabel('New key').fill(`${name}-new`);
    return { ...keyWrite(endpoint, `${name}-new`, action, 'old'), interfere: () => put(endpoint, name, 'theirs') };
  };

export const keyActions: Readonly<Record<string, WriteAction>> = {
  async Create({ page, open, endpoint }, name) {
    await open('keys');
    await click(page, 'Create…');
    await page.getByLabel('Key', { exact: true }).fill(name);
    await page.getByRole('textbox', { name: 'Value' }).fill('mine');
    return { ...keyWrite(endpoint, name, 'Create', 'mine'), conflict: /This key exists already/ };
  },
  async Save({ page, open, endpoint }, name) {
    await put(endpoint, name, 'old');
    await open(`keys?key=${name}`);
    await click(page, 'Edit');
    await page.getByRole('textbox', { name: 'Value' }).fill('mine');
    await click(page, 'Review the change');
    return keyWrite(endpoint, name, 'Save', 'mine');
  },
  async Restore({ page, open, endpoint }, name) {
    for (const value of ['good', 'bad']) await put(endpoint, name, value);
    await open(`keys?key=${name}&show=history`);
    await page.getByRole('button', { name: /^Created/ }).click();
    await click(page, 'Restore this version…');
    const interfere = () => post(endpoint, 'kv/deleterange', { key: btoa(name) });
    return { ...keyWrite(endpoint, name, 'Restore', 'good'), interfere, conflict: /This key has been deleted/ };
  },
  Copy: copyAction('Copy'),
  Rename: copyAction('Rename'),
  async Delete({ page, open, endpoint }, name) {
    await put(endpoint, name, 'old');
    await open(`keys?key=${name}`);
    await click(page, 'Delete…');
    return keyWrite(endpoint, name, 'Delete', undefined);
  },
  async 'Delete all'({ page, open, endpoint }, name) {
    await put(endpoint, `${name}/a`, 'old');
    await open(`keys?prefix=${name}/`);
    await click(page, 'Delete all…');
    await confirm(page, `${name}/`);
    const interfere = () => put(endpoint, `${name}/b`, 'theirs');
    return {
      ...keyWrite(endpoint, `${name}/a`, 'Delete 1 key', undefined),
      interfere,
      conflict: /This deletes 2 keys/,
    };
  },
  async Import({ page, open, endpoint }, name) {
    await open('keys');
    await click(page, 'Import…');
    const buffer = Buffer.from(JSON.stringify({ key: name, value: 'mine' }));
    await page.getByLabel('File').setInputFiles({ name: 'keys.jsonl', mimeType: 'text/plain', buffer });
    await page.getByText('1 key will be created').waitFor();
    const conflict = /Keys have changed since the preview/;
    return { ...keyWrite(endpoint, name, 'Import', 'mine'), conflict, isUncheckable: true };
  },
  async Revoke({ page, open, endpoint }, name) {
    const lease = await grantLease(endpoint, 600);
    await put(endpoint, name, 'old', lease);
    await open('leases');
    await click(page, `Revoke ${BigInt(lease).toString(16)}`);
    await confirm(page, BigInt(lease).toString(16));
    return {
      action: 'Revoke',
      request: /lease\/revoke/,
      isApplied: async () => (await storedKey(endpoint, name)) === undefined,
      interfere: () => Promise.all(['a', 'b'].map((ending) => put(endpoint, name + ending, '', lease))),
      conflict: /deletes its 3 keys/,
    };
  },
};

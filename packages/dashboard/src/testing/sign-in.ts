import type { Page } from 'playwright-core';
import { samplePassword } from './sample-content.ts';

export async function signIn(page: Page, user: string, password = samplePassword): Promise<void> {
  const dialog = page.getByRole('dialog', { name: 'Sign in' });
  await dialog.getByLabel('User').fill(user);
  await dialog.getByLabel('Password').fill(password);
  await dialog.getByRole('button', { name: 'Sign in' }).click();
}

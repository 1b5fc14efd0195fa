/// <reference lib="dom" preserve="true" />
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import type { Page } from 'playwright-core';
import { assertContrast } from './contrast.ts';

/** Browsers log each response with an error status, and each WebSocket that fails or is closed before it opens. */
const connectionMessage =
  /^(Failed to load resource|WebSocket connection to|Firefox can’t establish|The connection to ws:)/;

/** Collects what goes wrong in a page: exceptions, and what the content security policy has refused. */
export function errorsOf(page: Page): readonly string[] {
  const errors: string[] = [];
  const add = (text: string) => connectionMessage.test(text) || errors.push(text);
  page.on('pageerror', (error) => add(error.stack ?? error.message));
  page.on('console', (message) => {
    if (message.type() === 'error') add(message.text());
  });
  return errors;
}

const axeSource = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');

/**
 * Firefox ESR 153 can crash when axe reads properties such as `ariaLabelledByElements` in a page that Playwright has
 * searched by label. Without the properties, axe reads the attributes, and the pages set only these.
 */
function hideAriaReflectionInFirefox(): void {
  if (!navigator.userAgent.includes('Firefox')) return;
  for (const name of Object.keys(Element.prototype))
    if (/^aria.*Elements?$/.test(name)) Reflect.deleteProperty(Element.prototype, name);
}

/** Checks the page as it is now with axe, and the contrast of its controls in their other states. */
export async function assertAccessible(page: Page): Promise<void> {
  await page.evaluate(hideAriaReflectionInFirefox);
  await page.evaluate(axeSource);
  const violations = await page.evaluate(async () => {
    const { axe } = window as unknown as { readonly axe: typeof import('axe-core') };
    const results = await axe.run({ resultTypes: ['violations'] });
    return results.violations.map(({ id, nodes }) => `${id}: ${nodes.map(({ html }) => html).join(' | ')}`);
  });
  assert.deepEqual(violations, []);
  await assertContrast(page);
}

/** Checks that nobody has to scroll the page sideways. */
export async function assertFits(page: Page): Promise<void> {
  const [needed, available] = await page.evaluate(() => {
    const { scrollWidth, clientWidth } = document.documentElement;
    const main = document.querySelector('main');
    return [Math.max(scrollWidth, main?.scrollWidth ?? 0), clientWidth] as const;
  });
  assert.ok(needed <= available, `the content is ${needed} pixels wide, the window ${available}`);
}

/** Checks that an element is in the window, takes its own taps, and has no control below it. */
export async function assertCoversNothing(page: Page, selector: string): Promise<void> {
  const problems = await page.locator(selector).evaluate((element) => {
    const { left, right, top, bottom } = element.getBoundingClientRect();
    const found = new Set<string>();
    for (let x = left + 4; x < right - 4; x += 8) {
      for (let y = top + 4; y < bottom - 4; y += 8) {
        const stack = document.elementsFromPoint(x, y);
        if (!element.contains(stack[0] ?? null)) found.add('a tap does not reach the element');
        // The user can scroll each control of `main` to any place in it.
        for (const other of stack.filter((one) => one.matches('main, a, button, input, select')))
          if (!element.contains(other)) found.add(`it covers ${other.localName} ${other.textContent.slice(0, 20)}`);
      }
    }
    return [...found];
  });
  assert.deepEqual(problems, []);
}

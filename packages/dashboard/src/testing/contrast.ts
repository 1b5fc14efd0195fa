/// <reference lib="dom" preserve="true" />
// axe sees only the current state and theme of a page, and skips disabled controls.
import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';

type Color = readonly number[];

/** The colours of a text or a focus ring, and of its background. */
interface Sample {
  readonly where: string;
  readonly kind: 'text' | 'focus ring';
  readonly foreground: Color;
  readonly background: Color;
}

/** WCAG 2 asks for these ratios at level AA. It exempts disabled controls, but their labels must be readable too. */
const ratiosMin = { text: 4.5, 'focus ring': 3 };

function luminance(color: Color): number {
  const [red = 0, green = 0, blue = 0] = color
    .map((byte) => byte / 255)
    .map((part) => (part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4));
  return 0.2126 * red + 0.7152 * green + 0.0722 * blue;
}

function ratioOf({ foreground, background }: Sample): number {
  const [first, second] = [luminance(foreground) + 0.05, luminance(background) + 0.05];
  return Math.max(first / second, second / first);
}

/**
 * Runs in the page. It puts all controls into a state at once: it rewrites the pseudo-classes of the style sheets so
 * that they always match, with the same specificity. The page is unchanged afterwards.
 */
function sampleControls(): Sample[] {
  // The code editor has a transparent text area above its text, and draws the focus ring around both.
  const controls =
    ':is(a, button, input, select, textarea, summary, [role=treeitem], [tabindex="0"]):not(.pce-textarea)';
  const states = [[], ['hover'], ['focus'], ['hover', 'focus'], ['disabled'], ['hover', 'disabled']];
  const matching: Readonly<Record<string, string>> = {
    hover: '*',
    focus: '*',
    disabled: ':where(button, input, select, textarea)',
  };
  const rulesOf = (list: CSSRuleList): CSSStyleRule[] =>
    [...list].flatMap((rule) => [
      ...(rule instanceof CSSStyleRule ? [rule] : []),
      ...('cssRules' in rule ? rulesOf(rule.cssRules as CSSRuleList) : []),
    ]);
  const pseudoClass = /:(hover|focus|disabled)(?:-visible|-within)?/g;
  const rules = [...document.styleSheets]
    .flatMap((sheet) => rulesOf(sheet.cssRules))
    .filter((rule) => rule.selectorText.search(pseudoClass) !== -1)
    .map((rule) => ({ rule, selector: rule.selectorText }));
  const enter = (state: readonly string[]) => {
    for (const { rule, selector } of rules)
      rule.selectorText = selector.replace(pseudoClass, (all, name) =>
        state.includes(name) ? `:is(${all}, ${matching[name]})` : all,
      );
    for (const animation of document.getAnimations()) if (animation instanceof CSSTransition) animation.finish();
  };

  const canvas = new OffscreenCanvas(1, 1).getContext('2d', {
    willReadFrequently: true,
  }) as OffscreenCanvasRenderingContext2D;
  const paint = (layers: readonly string[]): Color => {
    for (const layer of ['white', ...layers]) {
      canvas.fillStyle = layer;
      canvas.fillRect(0, 0, 1, 1);
    }
    return [...canvas.getImageData(0, 0, 1, 1).data];
  };
  const layersOf = (element: Element | null): string[] =>
    element === null ? [] : [...layersOf(element.parentElement), getComputedStyle(element).backgroundColor];
  const samples = new Map<string, Sample>();
  const add = (where: string, kind: Sample['kind'], color: string, layers: readonly string[]) => {
    const key = [kind, color, ...layers].join();
    if (!samples.has(key))
      samples.set(key, { where, kind, foreground: paint([...layers, color]), background: paint(layers) });
  };
  const hasText = (element: Element) =>
    element.checkVisibility() &&
    (element.matches('input:not([type=checkbox], [type=radio], [type=range]), select, textarea') ||
      [...element.childNodes].some((node) => node instanceof Text && node.data.trim() !== ''));
  const shown = [...document.querySelectorAll(controls)].filter((control) => control.checkVisibility());

  const root = document.documentElement;
  const chosenTheme = root.dataset.theme;
  for (const theme of ['light', 'dark']) {
    root.dataset.theme = theme;
    for (const state of states) {
      enter(state);
      for (const control of shown) {
        const where = `${[theme, ...state].join(', ')}: <${control.localName} class="${control.className}"> ${control.textContent.slice(0, 30)}`;
        for (const element of [control, ...control.querySelectorAll(':not(option, .hidden)')].filter(hasText))
          add(where, 'text', getComputedStyle(element).color, layersOf(element));
        if (!state.includes('focus')) continue;
        const { outlineStyle, outlineColor, outlineOffset } = getComputedStyle(control);
        const below = Number.parseFloat(outlineOffset) < 0 ? control : control.parentElement;
        add(where, 'focus ring', outlineStyle === 'none' ? 'transparent' : outlineColor, layersOf(below));
      }
    }
  }
  if (chosenTheme === undefined) delete root.dataset.theme;
  else root.dataset.theme = chosenTheme;
  enter([]);
  return [...samples.values()];
}

/** Checks the text and the focus ring of each control: at rest, hovered, focused and disabled, in both themes. */
export async function assertContrast(page: Page): Promise<void> {
  const samples = await page.evaluate(sampleControls);
  const faint = samples.filter((sample) => ratioOf(sample) < ratiosMin[sample.kind]);
  assert.deepEqual(
    faint.map((sample) => `${sample.where}: the ${sample.kind} has a contrast of ${ratioOf(sample).toFixed(2)}`),
    [],
  );
}

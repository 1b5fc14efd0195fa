import { type Signal, signal } from '@preact/signals';
import { attempt } from '@quorate/base';

export const themes = ['system', 'light', 'dark'] as const;
export type Theme = (typeof themes)[number];

const storageName = 'quorate-theme';

/** The chosen colours, which the browser remembers. */
export class ThemeChoice {
  readonly theme: Signal<Theme>;
  private readonly window: Window;

  constructor(window: Window) {
    this.window = window;
    const stored = readStored(window);
    this.theme = signal(themes.find((theme) => theme === stored) ?? 'system');
    this.apply();
  }

  set(theme: Theme): void {
    this.theme.value = theme;
    this.apply();
    try {
      this.window.localStorage.setItem(storageName, theme);
    } catch {
      // The browser stores nothing for this page, so the choice lasts until it is closed.
    }
  }

  private apply(): void {
    this.window.document.documentElement.dataset.theme = this.theme.value;
  }
}

function readStored(window: Window): string | null {
  return attempt(() => window.localStorage.getItem(storageName)) ?? null;
}

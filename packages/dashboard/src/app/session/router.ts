import { type Signal, signal } from '@preact/signals';
import type { ByteString } from '../../gateway/bytes.ts';

export const views = ['keys', 'live', 'cluster', 'load', 'leases', 'access'] as const;
export type View = (typeof views)[number];

export interface Route {
  readonly view: View;
  /** Values are bytes, because keys are. */
  readonly parameters: Readonly<Record<string, ByteString>>;
}

/**
 * Writes each byte that is not plain in an address as `%NN`, so that UTF-8 looks as usual and other bytes survive too.
 */
function encodePart(string: ByteString): string {
  return string.replace(/[^\w./:@-]/g, (byte) => `%${byte.charCodeAt(0).toString(16).padStart(2, '0').toUpperCase()}`);
}

function decodePart(text: string): ByteString {
  return text.replace(/%([0-9a-f]{2})/gi, (_, digits: string) => String.fromCharCode(Number.parseInt(digits, 16)));
}

export function formatRoute(view: View, parameters: Readonly<Record<string, ByteString | undefined>> = {}): string {
  const query = Object.entries(parameters)
    .filter((entry): entry is [string, ByteString] => entry[1] !== undefined && entry[1] !== '')
    .map(([name, value]) => `${name}=${encodePart(value)}`)
    .join('&');
  return `#/${view}${query === '' ? '' : `?${query}`}`;
}

export function parseRoute(hash: string): Route {
  const [, name = '', query = ''] = /^#\/(\w*)(?:\?(.*))?$/.exec(hash) ?? [];
  const parameters: Record<string, ByteString> = {};
  for (const part of query.split('&')) {
    const equals = part.indexOf('=');
    if (equals > 0) parameters[part.slice(0, equals)] = decodePart(part.slice(equals + 1));
  }
  return { view: views.find((view) => view === name) ?? 'keys', parameters };
}

/** The current view, which the part of the address after `#` names. */
export class Router {
  readonly route: Signal<Route>;
  private readonly window: Window;
  /** Each entry of the browser's history has this mark, which changes with the user. */
  private owner = Math.random();
  private readonly formerOwners = new Set<unknown>();

  constructor(window: Window) {
    this.window = window;
    this.route = signal(parseRoute(window.location.hash));
    window.history.replaceState(this.owner, '');
    window.addEventListener('hashchange', () => this.show(this.formerOwners.has(window.history.state)));
  }

  private show(dropsParameters: boolean): void {
    const { history, location } = this.window;
    history.replaceState(this.owner, '', dropsParameters ? formatRoute(parseRoute(location.hash).view) : undefined);
    this.route.value = parseRoute(location.hash);
  }

  go(view: View, parameters: Readonly<Record<string, ByteString | undefined>> = {}): void {
    this.window.location.hash = formatRoute(view, parameters);
  }

  /** Removes the parameters from the address, and from each earlier address to which the user goes back. */
  clear(): void {
    this.formerOwners.add(this.owner);
    this.owner = Math.random();
    this.show(true);
  }

  /** Changes some parameters of the current view; undefined removes one. */
  change(parameters: Readonly<Record<string, ByteString | undefined>>): void {
    const { view, parameters: current } = this.route.value;
    this.go(view, { ...current, ...parameters });
  }
}

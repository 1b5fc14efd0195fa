import { crc32c } from '@quorate/base';
import type { HeaderList, HttpRequest } from './http-types.ts';

const root = '/dashboard/';

const types: Readonly<Record<string, string>> = {
  css: 'text/css; charset=utf-8',
  html: 'text/html; charset=utf-8',
  js: 'text/javascript; charset=utf-8',
  png: 'image/png',
  svg: 'image/svg+xml',
  txt: 'text/plain; charset=utf-8',
};

/** The page loads nothing from elsewhere, runs no code from texts, and no other page may contain it. */
const policy = [
  ...["default-src 'none'", "script-src 'self'", "style-src 'self'", "img-src 'self' data:", "connect-src 'self'"],
  ...["base-uri 'none'", "form-action 'none'", "frame-ancestors 'none'"],
].join('; ');

const securityHeaders: HeaderList = [
  ['Content-Security-Policy', policy],
  ['Referrer-Policy', 'no-referrer'],
  ['X-Content-Type-Options', 'nosniff'],
];

export interface StaticResponse {
  readonly status: number;
  readonly headers: HeaderList;
  readonly body: string | Uint8Array;
}

interface StaticFile {
  readonly content: Uint8Array;
  readonly gzipped: Uint8Array;
  readonly type: string;
  readonly tag: string;
}

/** The files of the web dashboard. They are the same for all users, and contain no data of the cluster. */
export class Dashboard {
  private readonly files = new Map<string, StaticFile>();

  private constructor() {}

  static async create(
    contents: ReadonlyMap<string, Uint8Array>,
    gzip: (bytes: Uint8Array) => Promise<Uint8Array>,
  ): Promise<Dashboard> {
    const dashboard = new Dashboard();
    for (const [name, content] of contents) {
      const type = types[name.slice(name.lastIndexOf('.') + 1)] ?? 'application/octet-stream';
      const tag = `"${crc32c(0, content).toString(16)}-${content.length}"`;
      dashboard.files.set(name, { content, gzipped: await gzip(content), type, tag });
    }
    return dashboard;
  }

  /** Returns the response to a GET request below `/dashboard/`. */
  respond(path: string, { headers }: Pick<HttpRequest, 'headers'>): StaticResponse {
    const file = this.files.get(path.slice(root.length) || 'index.html');
    if (file === undefined) return { status: 404, headers: securityHeaders, body: '404 page not found\n' };
    const common: HeaderList = [...securityHeaders, ['Cache-Control', 'no-cache'], ['ETag', file.tag]];
    if (headers.get('if-none-match') === file.tag) return { status: 304, headers: common, body: '' };
    const typed: HeaderList = [...common, ['Content-Type', file.type], ['Vary', 'Accept-Encoding']];
    if (!/\bgzip\b/.test(headers.get('accept-encoding') ?? ''))
      return { status: 200, headers: typed, body: file.content };
    return { status: 200, headers: [...typed, ['Content-Encoding', 'gzip']], body: file.gzipped };
  }
}

/** Tells where the dashboard is, if a request needs that: `/dashboard` lacks a slash, and a browser at `/` looks for a page. */
export function dashboardRedirect(
  path: string,
  { method, headers }: Pick<HttpRequest, 'method' | 'headers'>,
): string | undefined {
  if (method !== 'GET') return undefined;
  const isPage = path === '/' && (headers.get('accept') ?? '').includes('text/html');
  // A proxy may add a prefix to the path, so the location is relative.
  return isPage || path === '/dashboard' ? 'dashboard/' : undefined;
}

/** Returns true if the path of a request belongs to the dashboard. */
export const isDashboardPath = (path: string): boolean => path.startsWith(root);

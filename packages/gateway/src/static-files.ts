import { crc32c } from '@quorate/base';
import type { HeaderList, HttpRequest } from './http-types.ts';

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

/** The files of a web page. They are the same for all users. */
export class StaticFiles {
  private readonly files = new Map<string, StaticFile>();

  private readonly root: string;

  private constructor(root: string) {
    this.root = root;
  }

  /** @param root the path of the page, with a slash at its end */
  static async create(
    root: string,
    contents: ReadonlyMap<string, Uint8Array>,
    gzip: (bytes: Uint8Array) => Promise<Uint8Array>,
  ): Promise<StaticFiles> {
    const page = new StaticFiles(root);
    for (const [name, content] of contents) {
      const type = types[name.slice(name.lastIndexOf('.') + 1)] ?? 'application/octet-stream';
      const tag = `"${crc32c(0, content).toString(16)}-${content.length}"`;
      page.files.set(name, { content, gzipped: await gzip(content), type, tag });
    }
    return page;
  }

  /** Returns the response to a GET request below the root. */
  respond(path: string, { headers }: Pick<HttpRequest, 'headers'>): StaticResponse {
    const file = this.files.get(path.slice(this.root.length) || 'index.html');
    if (file === undefined) return { status: 404, headers: securityHeaders, body: '404 page not found\n' };
    const common: HeaderList = [...securityHeaders, ['Cache-Control', 'no-cache'], ['ETag', file.tag]];
    if (headers.get('if-none-match') === file.tag) return { status: 304, headers: common, body: '' };
    const typed: HeaderList = [...common, ['Content-Type', file.type], ['Vary', 'Accept-Encoding']];
    if (!/\bgzip\b/.test(headers.get('accept-encoding') ?? ''))
      return { status: 200, headers: typed, body: file.content };
    return { status: 200, headers: [...typed, ['Content-Encoding', 'gzip']], body: file.gzipped };
  }
}

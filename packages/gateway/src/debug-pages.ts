import {
  failOnError,
  type HttpRequest,
  type HttpResponse,
  rejectUnlessGet,
  sendError,
  splitTarget,
} from './http-types.ts';
import { activeList, type RecentCalls } from './recent-calls.ts';

/** Provides debug information about the process. */
export interface DebugSource {
  /** Returns variables by name, each with its value as JSON. */
  variables(): Readonly<Record<string, string>>;
  /** Records a CPU profile with V8 for `seconds`. Returns the content of a `.cpuprofile` file. */
  profileCpu(seconds: number): Promise<string>;
  /** Samples memory allocations with V8 for `seconds`. Returns the content of a `.heapprofile` file. */
  profileHeap(seconds: number): Promise<string>;
}

/**
 * The pages need no user, and any argument may be a secret, also an argument of a program that embeds a member. So they
 * show no argument.
 */
export const shownCommandLine: readonly string[] = ['quorate'];

const htmlType = ['Content-Type', 'text/html; charset=utf-8'] as const;
const textType = ['Content-Type', 'text/plain; charset=utf-8'] as const;
const profilePath = '/debug/pprof/';
/** The default is etcd's. The maximum is our own. */
const defaultSeconds = 30;
const secondsMax = 300;

export interface DebugOptions {
  readonly profiles: boolean;
  /** It is undefined if calls are not recorded. */
  readonly requests?: RecentCalls | undefined;
}

/** Serves `/debug/vars`, and also profiles and recent calls if they are enabled. */
export class DebugPages {
  private readonly source: DebugSource;
  private readonly hasProfiles: boolean;
  private readonly requests: RecentCalls | undefined;
  private isProfiling = false;

  constructor(source: DebugSource, options: DebugOptions) {
    this.source = source;
    this.hasProfiles = options.profiles;
    this.requests = options.requests;
  }

  /** Tells whether the path is that of a folder without the slash at the end. */
  lacksTrailingSlash(path: string): boolean {
    return this.hasProfiles && `${path}/` === profilePath;
  }

  /** @returns false for any other path */
  serve(request: HttpRequest, response: HttpResponse): boolean {
    const { path, query } = splitTarget(request.target);
    if (path === '/debug/vars') {
      if (!rejectUnlessGet(request, response)) this.serveVariables(response);
      return true;
    }
    if (path === '/debug/requests' && this.requests !== undefined) {
      this.serveRequests(this.requests, request, new URLSearchParams(query), response);
      return true;
    }
    if (!this.hasProfiles || !path.startsWith(profilePath)) return false;
    return this.serveProfile(path.slice(profilePath.length), new URLSearchParams(query), response);
  }

  private serveRequests(
    calls: RecentCalls,
    request: HttpRequest,
    params: URLSearchParams,
    response: HttpResponse,
  ): void {
    if (!isLocal(request)) {
      sendError(response, 401, 'not allowed');
      return;
    }
    const page = calls.page(params.get('fam') ?? '', Number(params.get('b') ?? activeList));
    response.send(200, [htmlType], page);
  }

  private serveVariables(response: HttpResponse): void {
    const entries = Object.entries(this.source.variables()).sort(([a], [b]) => (a < b ? -1 : 1));
    const lines = entries.map(([name, json]) => `${JSON.stringify(name)}: ${json}`);
    response.send(200, [['Content-Type', 'application/json; charset=utf-8']], `{\n${lines.join(',\n')}\n}\n`);
  }

  private serveProfile(name: string, params: URLSearchParams, response: HttpResponse): boolean {
    switch (name) {
      case '':
        response.send(200, [textType], 'cmdline\nheap?seconds=30\nprofile?seconds=30\n');
        return true;
      case 'cmdline':
        response.send(200, [textType], shownCommandLine.join('\0'));
        return true;
      case 'profile':
        failOnError(this.record(params, response, 'profile.cpuprofile', 'profileCpu'), response);
        return true;
      case 'heap':
        failOnError(this.record(params, response, 'heap.heapprofile', 'profileHeap'), response);
        return true;
      default:
        return false;
    }
  }

  private async record(
    params: URLSearchParams,
    response: HttpResponse,
    fileName: string,
    method: 'profileCpu' | 'profileHeap',
  ): Promise<void> {
    const seconds = Number(params.get('seconds') ?? defaultSeconds);
    if (!(seconds > 0 && seconds <= secondsMax)) {
      sendError(response, 400, `seconds must be more than 0 and at most ${secondsMax}`);
      return;
    }
    // V8 has one profiler, so only one profile can be recorded at a time.
    if (this.isProfiling) {
      sendError(response, 500, 'Could not enable profiling: a profile is being recorded');
      return;
    }
    this.isProfiling = true;
    try {
      const text = await this.source[method](seconds);
      const disposition = ['Content-Disposition', `attachment; filename="${fileName}"`] as const;
      response.send(200, [['Content-Type', 'application/json'], disposition], text);
    } finally {
      this.isProfiling = false;
    }
  }
}

function isLocal({ remoteAddress }: HttpRequest): boolean {
  return /^(?:127\.|\[::1\]|\[::ffff:127\.)/.test(remoteAddress);
}

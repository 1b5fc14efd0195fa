import type { HeaderList, HttpRequest, HttpResponse } from '../http-types.ts';

/** Lets a test send the body of a request, and records the response. */
export class FakeExchange implements HttpResponse {
  readonly request: HttpRequest;
  budget: HttpResponse['budget'] = undefined;
  status = 0;
  headers: Record<string, string> = {};
  body = '';
  ended = false;
  /** `write` returns this value. */
  writeResult = true;
  bodyPaused = false;
  private dataCallback: (chunk: Uint8Array) => void = () => {};
  private endCallback: () => void = () => {};
  private drainCallback: () => void = () => {};
  private closeCallback: () => void = () => {};
  private resolveCompleted: () => void = () => {};
  /** Resolves when the response is complete. */
  readonly completed = new Promise<void>((resolve) => {
    this.resolveCompleted = resolve;
  });

  constructor(method: string, target: string, headers: Record<string, string> = {}, more: Partial<HttpRequest> = {}) {
    this.request = {
      method,
      target,
      headers: { get: (name) => headers[name], entries: () => Object.entries(headers) },
      body: {
        onData: (callback) => {
          this.dataCallback = callback;
        },
        onEnd: (callback) => {
          this.endCallback = callback;
        },
        pause: () => {
          this.bodyPaused = true;
        },
        resume: () => {
          this.bodyPaused = false;
        },
      },
      secure: false,
      remoteAddress: '10.0.0.1:1234',
      commonName: '',
      ...more,
    };
  }

  feed(text: string): this {
    this.dataCallback(new TextEncoder().encode(text));
    return this;
  }

  endBody(): this {
    this.endCallback();
    return this;
  }

  drain(): void {
    this.writeResult = true;
    this.drainCallback();
  }

  disconnect(): void {
    this.closeCallback();
  }

  send(status: number, headers: HeaderList, body: string | Uint8Array): void {
    if (this.ended) return;
    this.begin(status, headers);
    this.write(typeof body === 'string' ? body : new TextDecoder().decode(body));
    this.end();
  }

  begin(status: number, headers: HeaderList): void {
    this.status = status;
    this.headers = Object.fromEntries(headers);
  }

  abort(): void {
    this.status = -1;
    this.end();
  }

  write(text: string | Uint8Array): boolean {
    this.body += typeof text === 'string' ? text : new TextDecoder().decode(text);
    return this.writeResult;
  }

  end(): void {
    this.ended = true;
    this.resolveCompleted();
  }

  onDrain(callback: () => void): void {
    this.drainCallback = callback;
  }

  onClose(callback: () => void): void {
    this.closeCallback = callback;
  }
}

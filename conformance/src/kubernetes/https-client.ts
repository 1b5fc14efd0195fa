import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { type RequestOptions, request } from 'node:https';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { json } from 'node:stream/consumers';

export type ApiObject = { metadata: { name: string; uid: string; resourceVersion: string } };
export type ApiList<Item = ApiObject> = { items: Item[]; metadata: { resourceVersion: string } };
export type Watch = { events: { type: string; object: ApiObject & Record<string, unknown> }[]; hasEnded: boolean };

/** The timeout for a call that must survive a busy machine. */
export const patientMs = 300_000;

/** Sends JSON to kube-apiserver or to a member, with the certificates in a folder. */
export class HttpsClient {
  readonly url: string;
  private readonly options: RequestOptions;

  constructor(folder: string, url: string, servername = 'localhost') {
    const [ca, cert, key] = ['ca.crt', 'tls.crt', 'tls.key'].map((name) => readFileSync(join(folder, name)));
    this.url = url;
    this.options = { ca, cert, key, servername, headers: { 'content-type': 'application/json' } };
  }

  /** Fails unless the status is one of success. */
  open(path: string, options: RequestOptions = {}, body?: object): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      const sent = request(this.url + path, { ...this.options, ...options }, async (response) => {
        if (Number(response.statusCode) < 300) resolve(response);
        else reject(new Error(`${path}: ${response.statusCode} ${await response.toArray().catch(String)}`));
      });
      sent.on('error', reject).end(JSON.stringify(body));
    });
  }

  /** Sends a POST request if there is a body. */
  async call<Response = ApiObject>(path: string, body?: object, timeoutMs = 30_000): Promise<Response> {
    const options = { method: body ? 'POST' : 'GET', signal: AbortSignal.timeout(timeoutMs) };
    return (await json(await this.open(path, options, body))) as Response;
  }

  /** Collects the events that follow a list. */
  async watch(path: string, { metadata }: ApiList): Promise<Watch> {
    const input = await this.open(`${path}?watch=true&resourceVersion=${metadata.resourceVersion}`);
    const watch: Watch = { events: [], hasEnded: false };
    const lines = createInterface({ input }).on('error', () => {});
    lines.on('line', (line) => watch.events.push(JSON.parse(line)));
    input.on('close', () => Object.assign(watch, { hasEnded: true }));
    return watch;
  }
}

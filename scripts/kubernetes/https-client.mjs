// Sends JSON to the members and to kube-apiserver, with the certificate of the secret.
import { readFileSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';

export class HttpsClient {
  /** @param {string} secret */
  constructor(secret) {
    const [ca, cert, key] = ['ca.crt', 'tls.crt', 'tls.key'].map((name) => readFileSync(join(secret, name)));
    this.tls = { ca, cert, key, servername: 'localhost' };
  }

  /**
   * Sends a POST request if there is a body. Fails unless the status is one of success.
   * @param {string} url @param {{ body?: object | undefined, signal?: AbortSignal }} options
   * @returns {Promise<import('node:http').IncomingMessage>}
   */
  open(url, { body, signal }) {
    const headers = { 'content-type': 'application/json' };
    return new Promise((resolve, reject) => {
      request(url, { ...this.tls, method: body ? 'POST' : 'GET', headers, signal }, async (response) => {
        if (Number(response.statusCode) < 300) resolve(response);
        else reject(new Error(`${url}: ${response.statusCode} ${await response.toArray().catch(String)}`));
      })
        .on('error', reject)
        .end(JSON.stringify(body));
    });
  }

  /** @param {string} url @param {object} [body] @returns {Promise<any>} */
  async call(url, body, timeoutMs = 30_000) {
    return json(await this.open(url, { body, signal: AbortSignal.timeout(timeoutMs) }));
  }
}

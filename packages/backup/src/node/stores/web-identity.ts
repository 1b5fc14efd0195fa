import { messageOf } from '@quorate/base';
import { readTextFile } from './aws-profile.ts';
import { type IssuedCredentials, withLifetime } from './credentials-cache.ts';
import { type HttpClient, readText } from './http-client.ts';
import { responseError, serverTimeMs } from './response-error.ts';
import { targetError, transientError, withContext } from './store-error.ts';
import { textOf } from './xml.ts';

export interface WebIdentity {
  readonly endpoint: URL;
  readonly tokenFile: string;
  readonly roleArn: string;
  readonly sessionName: string;
  readonly timeoutMs: number;
}

/** Exchanges the token of a Kubernetes service account for temporary credentials. The request needs no signature. */
export async function assumeRole(
  { http, signal }: { readonly http: HttpClient; readonly signal: AbortSignal },
  { endpoint, tokenFile, roleArn, sessionName, timeoutMs }: WebIdentity,
): Promise<IssuedCredentials> {
  // The kubelet replaces the file before its token expires.
  const content = await readTextFile(tokenFile).catch((error: unknown) => {
    throw targetError(`cannot read AWS_WEB_IDENTITY_TOKEN_FILE: ${messageOf(error)}`, error);
  });
  const token = content.trim();
  const form = new URLSearchParams({
    Action: 'AssumeRoleWithWebIdentity',
    Version: '2011-06-15',
    RoleArn: roleArn,
    RoleSessionName: sessionName,
    WebIdentityToken: token,
  });
  try {
    const response = await http.send({
      origin: endpoint,
      method: 'POST',
      path: endpoint.pathname,
      headers: { 'content-type': 'application/x-www-form-urlencoded' },
      body: Buffer.from(form.toString()),
      timeoutMs,
      // STS is on the internet and may need the tunnel of a proxy. Without TLS, the proxy would see the credentials.
      isDirect: endpoint.protocol === 'http:',
      signal,
    });
    const xml = await readText(response);
    if (response.status !== 200) throw responseError(response, xml, [token]);
    const credentials = {
      accessKeyId: textOf(xml, 'AccessKeyId').trim(),
      secretAccessKey: textOf(xml, 'SecretAccessKey').trim(),
      sessionToken: textOf(xml, 'SessionToken').trim(),
    };
    const lifetimeMs = Date.parse(textOf(xml, 'Expiration').trim()) - serverTimeMs(response);
    if (Object.values(credentials).includes('') || Number.isNaN(lifetimeMs)) {
      throw transientError('the response holds no credentials');
    }
    return withLifetime(credentials, lifetimeMs);
  } catch (error) {
    throw withContext(`STS did not grant the role ${roleArn}`, error);
  }
}

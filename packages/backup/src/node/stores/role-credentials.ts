// The providers of the AWS SDK are not used: they read `process.env` instead of the store's variables, and `close()`
// could not stop them.
import { attempt, messageOf } from '@quorate/base';
import { type AwsProfile, type Env, readTextFile, variable } from './aws-profile.ts';
import { type IssuedCredentials, withLifetime } from './credentials-cache.ts';
import { type HttpClient, type HttpRequest, readText } from './http-client.ts';
import { isLoopback } from './proxy-settings.ts';
import { safeText, serverTimeMs } from './response-error.ts';
import { parseEndpoint } from './s3-config.ts';
import { targetError, transientError, withContext } from './store-error.ts';

export interface RoleDeps {
  readonly http: HttpClient;
  readonly signal: AbortSignal;
}

/** Holds the addresses that apply if no setting names one. Tests replace them. */
export interface RoleAddresses {
  readonly container: string;
  readonly instance: { readonly ipv4: string; readonly ipv6: string } | undefined;
}

interface RoleEndpoint {
  readonly endpoint: URL;
  readonly timeoutMs: number;
}

interface Answer {
  readonly text: string;
  readonly timeMs: number;
}

/** The agents of ECS and of EKS Pod Identity listen here, without TLS. */
const agentHosts = ['169.254.170.2', '169.254.170.23', '[fd00:ec2::23]'];
const rolesPath = '/latest/meta-data/iam/security-credentials/';

/** A process that has turned the metadata service off stays away from it, even if it gives a store other variables. */
export function awsRoleAddresses(): RoleAddresses {
  const instance = { ipv4: 'http://169.254.169.254', ipv6: 'http://[fd00:ec2::254]' };
  return { container: 'http://169.254.170.2', instance: isMetadataDisabled(process.env) ? undefined : instance };
}

/** Returns the URL at which ECS or EKS Pod Identity serves the credentials of this container, if there is one. */
export function containerEndpoint(env: Env, addresses: RoleAddresses): URL | undefined {
  const relative = variable(env, 'AWS_CONTAINER_CREDENTIALS_RELATIVE_URI');
  if (relative !== undefined) {
    if (!relative.startsWith('/')) throw targetError('AWS_CONTAINER_CREDENTIALS_RELATIVE_URI must start with a slash');
    return new URL(addresses.container + relative);
  }
  const name = 'AWS_CONTAINER_CREDENTIALS_FULL_URI';
  const full = variable(env, name);
  if (full === undefined) return undefined;
  const url = parseEndpoint(full, name);
  if (url.protocol === 'https:' || isLoopback(url) || agentHosts.includes(url.hostname)) return url;
  throw targetError(`${name} must start with https://, unless it names this machine or the agent of ECS or EKS`);
}

/** Returns the URL of the metadata service of EC2, unless that is turned off. */
export function instanceEndpoint(env: Env, { values }: AwsProfile, { instance }: RoleAddresses): URL | undefined {
  if (isMetadataDisabled(env)) return undefined;
  const setting = (name: string) => variable(env, `AWS_${name}`) ?? values.get(name.toLowerCase());
  const isIpv6 = setting('EC2_METADATA_SERVICE_ENDPOINT_MODE')?.toLowerCase() === 'ipv6';
  const text = setting('EC2_METADATA_SERVICE_ENDPOINT') ?? (isIpv6 ? instance?.ipv6 : instance?.ipv4);
  return text === undefined ? undefined : parseEndpoint(text, 'AWS_EC2_METADATA_SERVICE_ENDPOINT');
}

export async function containerCredentials(
  deps: RoleDeps,
  options: RoleEndpoint & { readonly env: Env },
): Promise<IssuedCredentials> {
  try {
    const token = await containerToken(options.env);
    const path = options.endpoint.pathname + options.endpoint.search;
    const headers = token === undefined ? {} : { authorization: token };
    return parseCredentials(await ask(deps, options, { method: 'GET', path, headers }, token));
  } catch (error) {
    throw withContext('cannot get the role of the container', error);
  }
}

/** Uses version 2 of the metadata service, which every instance has. */
export async function instanceCredentials(deps: RoleDeps, options: RoleEndpoint): Promise<IssuedCredentials> {
  try {
    const lifetime = { 'x-aws-ec2-metadata-token-ttl-seconds': '300' };
    const session = await ask(deps, options, { method: 'PUT', path: '/latest/api/token', headers: lifetime });
    if (!isHeaderValue(session.text)) throw targetError('the response holds no token');
    const headers = { 'x-aws-ec2-metadata-token': session.text };
    const get = (path: string) => ask(deps, options, { method: 'GET', path, headers }, session.text);
    const role = (await get(rolesPath)).text;
    if (!/^[\w+=,.@-]+$/.test(role)) throw targetError('the response names no role');
    return parseCredentials(await get(rolesPath + role));
  } catch (error) {
    throw withContext('cannot get the role of an EC2 instance', error);
  }
}

function isMetadataDisabled(env: Env): boolean {
  return variable(env, 'AWS_EC2_METADATA_DISABLED')?.toLowerCase() === 'true';
}

/** Reads the file each time, because the kubelet replaces it before its token expires. */
async function containerToken(env: Env): Promise<string | undefined> {
  const file = variable(env, 'AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE');
  const token =
    file === undefined
      ? variable(env, 'AWS_CONTAINER_AUTHORIZATION_TOKEN')
      : await readTextFile(file).catch((error: unknown) => {
          throw targetError(`cannot read AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: ${messageOf(error)}`, error);
        });
  if (token === undefined || isHeaderValue(token.trim())) return token?.trim();
  throw targetError('the authorization token is empty, or contains a line break or another invalid character');
}

/** Never uses a proxy, which would see the credentials, or return those of its own machine. */
async function ask(
  { http, signal }: RoleDeps,
  { endpoint, timeoutMs }: RoleEndpoint,
  request: Pick<HttpRequest, 'method' | 'path' | 'headers'>,
  token?: string,
): Promise<Answer> {
  const response = await http.send({
    ...request,
    origin: endpoint,
    body: undefined,
    timeoutMs,
    isDirect: true,
    signal,
  });
  const text = (await readText(response)).trim();
  const { status } = response;
  if (status === 200) return { text, timeMs: serverTimeMs(response) };
  // The metadata service responds with a page of HTML, and the agents with a reason.
  const reason = text === '' || text.startsWith('<') ? '' : `: ${safeText(text, [token])}`;
  const isRoleMissing = status === 404 && request.path === rolesPath;
  const message = isRoleMissing ? 'the instance has no role' : `HTTP status ${status} from ${endpoint.origin}${reason}`;
  throw status >= 500 || status === 429 ? transientError(message) : targetError(message);
}

function parseCredentials({ text, timeMs }: Answer): IssuedCredentials {
  const {
    AccessKeyId: accessKeyId,
    SecretAccessKey: secretAccessKey,
    Token: sessionToken,
    Expiration,
  } = fieldsOf(text);
  const lifetimeMs = Date.parse(String(Expiration)) - timeMs;
  const hasKeys = isHeaderValue(accessKeyId) && isHeaderValue(secretAccessKey) && isHeaderValue(sessionToken);
  if (!hasKeys || Number.isNaN(lifetimeMs)) throw transientError('the response holds no credentials');
  return withLifetime({ accessKeyId, secretAccessKey, sessionToken }, lifetimeMs);
}

function fieldsOf(json: string): Record<string, unknown> {
  // The parser's message would quote the secrets.
  return attempt(() => JSON.parse(json)) ?? {};
}

function isHeaderValue(value: unknown): value is string {
  return typeof value === 'string' && /^[ -~]+$/.test(value);
}

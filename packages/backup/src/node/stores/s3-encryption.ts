import { targetError } from './store-error.ts';

const methodHeader = 'x-amz-server-side-encryption';

interface Parameter {
  readonly header: string;
  readonly pattern: RegExp;
  readonly expected: string;
  /** Lists the values of `sse` that allow the parameter. */
  readonly methods?: readonly string[];
}

const parameters = new Map<string, Parameter>([
  [
    'sse',
    { header: methodHeader, pattern: /^(AES256|aws:kms|aws:kms:dsse)$/, expected: 'AES256, aws:kms or aws:kms:dsse' },
  ],
  [
    'sse-kms-key-id',
    {
      header: `${methodHeader}-aws-kms-key-id`,
      pattern: /^[!-~]+$/,
      expected: 'the ID, the ARN or the alias of a key',
      methods: ['aws:kms', 'aws:kms:dsse'],
    },
  ],
  [
    'sse-bucket-key',
    {
      header: `${methodHeader}-bucket-key-enabled`,
      pattern: /^(true|false)$/,
      expected: 'true or false',
      methods: ['aws:kms'],
    },
  ],
]);

/** Converts the query of a target to the headers of server-side encryption. Errors omit values, which may be secret. */
export function parseEncryption(query: URLSearchParams): Record<string, string> {
  const headers: Record<string, string> = {};
  for (const [name, value] of query) {
    const parameter = parameters.get(name);
    if (parameter === undefined) throw unknownParameterError(name);
    const { header, pattern, expected, methods } = parameter;
    if (header in headers) throw targetError(`the target has the parameter ${name} twice`);
    if (!pattern.test(value)) throw targetError(`the parameter ${name} of the target must be ${expected}`);
    if (methods?.includes(query.get('sse') ?? '') === false) {
      throw targetError(`the parameter ${name} of the target needs sse=${methods.join(' or sse=')}`);
    }
    headers[header] = value;
  }
  return headers;
}

/** S3 does not say which condition of a policy has denied a write. */
export function encryptionAdvice(headers: Readonly<Record<string, string>>): string {
  const method = headers[methodHeader];
  if (method === undefined) {
    return 'if the policy of the bucket demands encryption, add ?sse=AES256 or ?sse=aws:kms&sse-kms-key-id=KEY to the target';
  }
  const permissions =
    method === 'AES256' ? '' : ', and that the job has kms:GenerateDataKey and kms:Decrypt for the key';
  return `check that the policy of the bucket accepts sse=${method}${permissions}`;
}

function unknownParameterError(name: string): Error {
  const shown = /^[\w-]{1,30}$/.test(name) ? ` "${name}"` : '';
  const known = [...parameters.keys()].join(', ');
  return targetError(
    `the target has an unknown parameter${shown}: use ${known}, or end the target with a slash if the "?" belongs to the prefix`,
  );
}

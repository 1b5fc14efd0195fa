interface MetricsFormat {
  /** It is true for length-delimited protobuf messages, and false for text. */
  readonly isProtobuf: boolean;
  readonly contentType: string;
}

interface MediaRange {
  readonly type: string;
  readonly parameters: ReadonlyMap<string, string>;
  readonly quality: number;
}

const protobufType = 'application/vnd.google.protobuf';
const protobufMessage = 'io.prometheus.client.MetricFamily';
/**
 * A client may request one of these ways to escape new characters in metric names. Our names have none, so the escaping
 * only appears in the content type.
 */
const escapings: ReadonlySet<string> = new Set(['allow-utf-8', 'underscores', 'dots', 'values']);

/**
 * Chooses the format by the `Accept` header, like etcd: the first supported one, sorted by quality. It ignores the two
 * text forms of protobuf. etcd does not serve OpenMetrics.
 */
export function negotiateMetrics(accept: string): MetricsFormat {
  let escaping = 'underscores';
  for (const { type, parameters } of parseAccept(accept)) {
    const requestedEscaping = parameters.get('escaping') ?? '';
    if (escapings.has(requestedEscaping)) escaping = requestedEscaping;
    if (type === protobufType && parameters.get('proto') === protobufMessage) {
      if (parameters.get('encoding') !== 'delimited') continue;
      const form = `proto=${protobufMessage}; encoding=delimited; escaping=${escaping}`;
      return { isProtobuf: true, contentType: `${protobufType}; ${form}` };
    }
    if (type === 'text/plain' && ['', '0.0.4'].includes(parameters.get('version') ?? '')) break;
  }
  return { isProtobuf: false, contentType: `text/plain; version=0.0.4; charset=utf-8; escaping=${escaping}` };
}

function parseAccept(accept: string): MediaRange[] {
  const mediaRanges = accept.split(',').map((part): MediaRange => {
    const [type = '', ...rest] = part.split(';').map((text) => text.trim());
    const parameters = new Map(rest.map((text): [string, string] => splitOnce(text)));
    return { type, parameters, quality: Number(parameters.get('q') ?? 1) || 0 };
  });
  return mediaRanges.sort((a, b) => b.quality - a.quality || wildcards(a) - wildcards(b));
}

function splitOnce(text: string): [name: string, value: string] {
  const [name = '', value = ''] = text.split('=').map((half) => half.trim());
  return [name, value];
}

function wildcards({ type }: MediaRange): number {
  return type.split('*').length;
}

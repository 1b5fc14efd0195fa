import type { LogFields, Logger, LogLevel } from '@quorate/base';
import type { MetricsRegistry } from '@quorate/telemetry';

/** Keeps the lines that a part logs. */
export class RecordedLog implements Logger {
  readonly lines: { readonly level: LogLevel; readonly message: string; readonly fields: LogFields }[] = [];
  readonly debug = this.writer('debug');
  readonly info = this.writer('info');
  readonly warn = this.writer('warn');
  readonly error = this.writer('error');

  /** Returns the messages of the warnings and errors since the last call. */
  takeProblems(): string[] {
    return this.lines.splice(0).flatMap(({ level, message }) => (level === 'warn' || level === 'error' ? message : []));
  }

  /** Returns the fields of each line that has this text in its message. */
  fieldsOf(text: string): LogFields[] {
    return this.lines.filter(({ message }) => message.includes(text)).map(({ fields }) => fields);
  }

  private writer(level: LogLevel) {
    return (message: string, fields: LogFields = {}) => void this.lines.push({ level, message, fields });
  }
}

/** Returns the value of a series such as `name{label="value"}`, or undefined if the series does not exist. */
export function seriesOf(metrics: MetricsRegistry, series: string): number | undefined {
  const lines = metrics.expose().split('\n');
  const line = lines.find((one) => one.startsWith(`${series} `));
  return line === undefined ? undefined : Number(line.slice(series.length));
}

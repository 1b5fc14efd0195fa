import type { LogFields, Logger, LogLevel } from '@quorate/base';

/** Pino and Bunyan take the fields before the message, and drop fields that follow it. */
const takesFieldsFirst = (logger: Logger): boolean =>
  Symbol.for('pino.serializers') in logger || ('fields' in logger && 'serializers' in logger);

/** Ids are hexadecimal in all logs. */
const jsonOf = (value: unknown) =>
  typeof value === 'bigint' ? value.toString(16) : value instanceof Error ? value.message : value;

const mapFields = (fields: LogFields, map: (value: unknown) => unknown): LogFields =>
  Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, map(value)]));

/**
 * Passes the log of an embedded member to the logger of its program.
 * @param complete adds the member's settings to the commands in a text
 */
export function hostLogger(logger: Logger, complete: (text: string) => string): Logger {
  const isFieldsFirst = takesFieldsFirst(logger);
  const log = (level: LogLevel) => (text: string, given?: LogFields) => {
    const message = complete(text);
    const fields = given && mapFields(given, (value) => (typeof value === 'string' ? complete(value) : value));
    try {
      if (isFieldsFirst) Reflect.apply(logger[level], logger, [mapFields(fields ?? {}, jsonOf), message]);
      else if (fields === undefined) logger[level](message);
      else logger[level](message, fields);
    } catch {
      // A log line must stop neither the member nor the program.
    }
  };
  return {
    debug: log('debug'),
    info: log('info'),
    warn: log('warn'),
    error: log('error'),
    droppedLines: () => logger.droppedLines?.() ?? 0,
    stopBlocking: () => logger.stopBlocking?.(),
  };
}

export { FieldWriter } from './field-writer.ts';
export { encodeFamilies } from './metrics/protobuf-exposition.ts';
export { MetricsRegistry } from './metrics/registry.ts';

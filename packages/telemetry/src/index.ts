export { FieldWriter } from './field-writer.ts';
export { exportDroppedLines } from './metrics/dropped-lines.ts';
export { encodeFamilies } from './metrics/protobuf-exposition.ts';
export { HistogramCell, MetricsRegistry } from './metrics/registry.ts';

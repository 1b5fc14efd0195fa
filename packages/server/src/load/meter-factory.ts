import type { MeterFactory } from '@quorate/transport';
import { type MeterDeps, type Method, RequestMeter } from './request-meter.ts';

/**
 * Returns the factory for the meters of a method. A small put that is not in the sample is counted when it arrives, and
 * gets no meter. With a meter for each put, the counting would cost more than 3% of their rate.
 */
export function createMeterFactory(deps: MeterDeps, method: Method): MeterFactory {
  const { summary, clients, sampler } = deps;
  return (call, request) => {
    // The calls that a lock or an election makes are part of the client's call.
    if (call.parent !== undefined) return undefined;
    if (request === undefined) return new RequestMeter(deps, method, call);
    summary.read(method.reader, request);
    const client = clients.find(call, false, summary.isLight);
    const weight = summary.isLight ? sampler.nextWeight(method, client) : 1;
    if (weight === 0 && summary.isWrite) {
      method.requests += 1;
      method.writtenBytes += request.length;
      client.requests += 1;
      client.writtenBytes += request.length;
      return undefined;
    }
    const meter = new RequestMeter(deps, method, call, client);
    meter.setRequest(request, summary, weight);
    return meter;
  };
}

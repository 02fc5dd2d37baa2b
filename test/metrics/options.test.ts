import * as prom from 'prom-client';
import { expect, test } from 'vitest';
import { NodeMetrics, PoolMetrics } from '../../src/metrics/index.ts';

test.each([NodeMetrics, PoolMetrics])(
  'an unknown option is refused before any metric is registered (%#)',
  (Metrics) => {
    const registry = new prom.Registry();
    expect(() => new Metrics({ prom, registry, prefix: 'shop_' })).toThrow(
      expect.objectContaining({ code: 'INVALID_OPTION', message: expect.stringMatching(/^prefix is not an option/) }),
    );
    expect(registry.getMetricsAsArray()).toEqual([]);
  },
);

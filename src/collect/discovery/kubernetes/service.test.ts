import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Service, serviceTargets } from './service.ts';

test('a load balancer has its requested address in one label, and those that it was given in another', () => {
  const addresses = (spec: NonNullable<Service['spec']>): unknown[] => {
    const ingress = [{ ip: '192.0.2.7' }, {}, { ip: '2001:db8::7' }];
    const { labels } = serviceTargets({
      metadata: { name: 's', namespace: 'n' },
      spec,
      status: { loadBalancer: { ingress } },
    });
    return [labels['service_loadbalancer_ip'], labels['service_loadbalancer_ips']];
  };
  assert.deepEqual(addresses({ type: 'LoadBalancer' }), [undefined, ',192.0.2.7,2001:db8::7,']);
  assert.equal(addresses({ type: 'LoadBalancer', loadBalancerIP: '192.0.2.1' })[0], '192.0.2.1');
  assert.deepEqual(addresses({ type: 'ClusterIP', loadBalancerIP: '192.0.2.1' }), [undefined, undefined]);
});

/** `eureka_sd_configs`: lists the instances of all applications. */
import { Pace } from '../../../lib/base/index.ts';
import type { EurekaSdConfig } from '../config/registries.ts';
import { type ListedObject, pollingDiscovery } from '../polling.ts';
import type { DiscoveryDeps } from '../refresh.ts';
import type { Discovery } from '../target_group.ts';

export function createEurekaDiscovery(config: EurekaSdConfig, deps: DiscoveryDeps): Discovery {
  const request = {
    url: `${config.server.replace(/\/+$/, '')}/apps`,
    headers: { accept: 'application/xml' },
  };
  return pollingDiscovery(config, deps, (api) => ({
    async list(signal) {
      const { instancesIn } = await import('./xml.ts');
      const { text } = await api.request(request, signal);
      const pace = new Pace(deps.clock, signal);
      const objects: ListedObject[] = [];
      for (const object of instancesIn(text)) {
        objects.push(object);
        if (pace.due) await pace.pause();
      }
      return objects;
    },
  }));
}

/** The product's own scrape clients, whose responses reach a process only while it runs. */
import { createHttpClient } from '../../../../src/collect/scrape/http_client.ts';
import type { Host } from './network.ts';

export const realClientsOf =
  ({ process }: Host): typeof createHttpClient =>
  async (...options) => {
    const client = await createHttpClient(...options);
    const entered = (): Promise<void> => new Promise((resolve) => process.enter(resolve));
    return { get: (get) => client.get(get).finally(entered), close: () => client.close() };
  };

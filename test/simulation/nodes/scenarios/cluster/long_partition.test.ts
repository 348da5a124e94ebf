import { test } from 'node:test';
import { orders, Split } from './partition_scene.ts';

const hourMs = 3_600_000;

for (const [name, order] of Object.entries(orders)) {
  test(`conflicts also resolve after more than a day, when most samples are in compacted blocks: ${name}`, async () => {
    await new Split(3, 40 * hourMs).run(order);
  });
}

/** The hardware's identity from its DMI table. */
import { readdirSync } from 'node:fs';
import type { Collector } from '../collector.ts';
import { readOptional } from '../files.ts';

export const dmi: Collector =
  ({ sys }) =>
  (out) => {
    const labels: Record<string, string> = {};
    for (const file of readdirSync(`${sys}/class/dmi/id`)) {
      if (!/^(bios|board|chassis|product|sys)_\w+$/.test(file) || file === 'chassis_type') continue;
      const value = readOptional(`${sys}/class/dmi/id/${file}`);
      if (value !== undefined) labels[file.replace(/^sys_/, 'system_')] = value;
    }
    out.set('node_dmi_info', 'Identity of the BIOS, board, chassis and product.', 1, labels);
  };

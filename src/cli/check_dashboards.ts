/** `torchring check dashboards`: lists the features of Grafana dashboards that the UI does not show. */
import { readFileSync } from 'node:fs';
import { errorText } from '../lib/base/index.ts';
import { decodeFileText } from '../lib/config/index.ts';
import {
  type Dashboard,
  panelsOf,
  parseDashboardJson,
  readDashboard,
  unsupportedInDashboard,
  unsupportedInPanel,
} from '../server/dashboards/index.ts';
import type { CliOutput } from './command.ts';

/** Returns the exit code: 1 only if a file is not a dashboard. */
export function checkDashboards(files: readonly string[], { out, error }: CliOutput): number {
  let [total, supported, failed] = [0, 0, 0];
  for (const file of files) {
    out(`Checking ${file}\n`);
    let dashboard: Dashboard;
    try {
      dashboard = readDashboard(parseDashboardJson(decodeFileText(readFileSync(file))));
    } catch (cause) {
      error(`  FAILED: ${file}: ${errorText(cause)}\n`);
      failed++;
      continue;
    }
    const panels = panelsOf(dashboard);
    const lines = panels.flatMap((panel) => {
      const features = unsupportedInPanel(panel);
      return features.length === 0
        ? []
        : `panel ${panel.id} ${JSON.stringify(panel.title)}: ${features.join(', ')}`;
    });
    total += panels.length;
    supported += panels.length - lines.length;
    out(`  SUCCESS: ${panels.length - lines.length} of ${panels.length} panels are fully supported\n`);
    for (const line of [...lines, ...unsupportedInDashboard(dashboard)]) out(`  Not supported: ${line}\n`);
  }
  if (files.length > 1 && total > 0) {
    const percent = (Math.floor((1000 * supported) / total) / 10).toFixed(1);
    out(
      `\n${supported} of ${total} panels (${percent}%) in ${files.length - failed} dashboards are fully supported\n`,
    );
  }
  return failed > 0 ? 1 : 0;
}

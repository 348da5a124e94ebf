/** `torchring check dashboards`: lists the features of Grafana dashboards that the UI does not show. */

import { readFileSync } from 'node:fs';
import { errorText } from '../../../lib/base/index.ts';
import { decodeFileText } from '../../../lib/config/index.ts';
import {
  type Dashboard,
  type Panel,
  panelsOf,
  parseDashboardJson,
  readDashboard,
  unsupportedInDashboard,
  unsupportedInPanel,
} from '../../../server/dashboards/index.ts';
import type { CliOutput } from '../../command.ts';
import { queryErrors } from './dashboard_queries.ts';

async function panelLines(panels: readonly Panel[], { variables }: Dashboard): Promise<string[]> {
  const lines: string[] = [];
  for (const panel of panels) {
    const features = [...unsupportedInPanel(panel, variables), ...(await queryErrors(variables, panel))];
    if (features.length > 0)
      lines.push(`panel ${panel.id} ${JSON.stringify(panel.title)}: ${features.join(', ')}`);
  }
  return lines;
}

async function dashboardLines(dashboard: Dashboard): Promise<string[]> {
  const { variables, annotations } = dashboard;
  const lines = [...unsupportedInDashboard(dashboard), ...(await queryErrors(variables))];
  for (const annotation of annotations)
    for (const text of await queryErrors(variables, annotation)) lines.push(`${annotation.title}: ${text}`);
  return lines;
}

/** Returns the exit code: 1 only if a file is not a dashboard. */
export async function checkDashboards(files: readonly string[], { out, error }: CliOutput): Promise<number> {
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
    const lines = await panelLines(panels, dashboard);
    total += panels.length;
    supported += panels.length - lines.length;
    out(`  SUCCESS: ${panels.length - lines.length} of ${panels.length} panels are fully supported\n`);
    for (const line of [...lines, ...(await dashboardLines(dashboard))]) out(`  Not supported: ${line}\n`);
  }
  if (files.length > 1 && total > 0) {
    const percent = (Math.floor((1000 * supported) / total) / 10).toFixed(1);
    out(
      `\n${supported} of ${total} panels (${percent}%) in ${files.length - failed} dashboards are fully supported\n`,
    );
  }
  return failed > 0 ? 1 : 0;
}

/** Validates a dashboard's JSON, and compresses it for the Raft state. */
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { CodedError, checkJson, errorText, InputBudget, InputLimitError } from '../../lib/base/index.ts';
import { parseDashboardJson, textOf, textsOf } from '../../server/dashboards/index.ts';
import { dashboardQueries, type MetricKey, metricsOfQueries } from '../usage/index.ts';

/** Lists and searches use the plain fields, and decompress nothing. */
export interface PackedDashboard {
  /** Empty if the file has none. */
  readonly uid: string;
  readonly title: string;
  readonly description: string;
  readonly tags: readonly string[];
  readonly metrics: readonly MetricKey[];
  /** Grafana's JSON without its `uid`, as base64 of gzip. */
  readonly gzip: string;
}

const titleLengthMax = 200;
/** Scrapes and writes wait while the worker reads them. */
const queriesLengthMax = 500_000;
const listed = { descriptionLengthMax: 500, tagsMax: 50, tagLengthMax: 100 };
/** The control thread compiles each pattern for metric names. */
const patterns = { max: 200, lengthMax: 2_000 };

function read(text: string, bytesMax: number): Omit<PackedDashboard, 'gzip'> & { json: string } {
  checkJson(text, new InputBudget('it'));
  const { uid, ...dashboard } = parseDashboardJson(text);
  const title = textOf(dashboard['title']).trim();
  // The command line prints it.
  if (title === '' || title.length > titleLengthMax || /\p{Cc}/u.test(title))
    throw new Error(`it needs a "title" of 1 to ${titleLengthMax} characters, without control characters`);
  const json = JSON.stringify(dashboard);
  // It can be longer than the text, because a number such as 1e20 is written out.
  if (Buffer.byteLength(json) > bytesMax) throw new Error(`it is larger than ${bytesMax >> 20} MiB`);
  const queries = dashboardQueries(dashboard);
  if (queries.reduce((sum, { length }) => sum + length, 0) > queriesLengthMax)
    throw new Error(`its queries have more than ${queriesLengthMax} characters in total`);
  const metrics = metricsOfQueries(queries);
  const regexes = metrics.filter((key) => key.startsWith('~'));
  if (regexes.length > patterns.max || regexes.some(({ length }) => length > patterns.lengthMax))
    throw new Error(
      `it may have ${patterns.max} metric names with a regular expression or variable, of ${patterns.lengthMax} characters each`,
    );
  const tags = new Set(textsOf(dashboard['tags']).map((tag) => tag.slice(0, listed.tagLengthMax)));
  return {
    uid: textOf(uid),
    title,
    description: textOf(dashboard['description']).slice(0, listed.descriptionLengthMax),
    tags: [...tags].slice(0, listed.tagsMax),
    metrics,
    json,
  };
}

/** Rejects with CodedError `bad_data` or `unavailable`. */
export async function packDashboard(text: string, bytesMax: number): Promise<PackedDashboard> {
  try {
    const { json, ...fields } = read(text, bytesMax);
    return { ...fields, gzip: (await promisify(gzip)(json)).toString('base64') };
  } catch (error) {
    if (error instanceof InputLimitError && error.isTemporary) throw error;
    throw new CodedError('bad_data', `invalid dashboard: ${errorText(error)}`);
  }
}

/** Reads the grouping labels from the path of a push. */
import { isUtf8 } from 'node:buffer';
import { isValidLabelName, quoteGo, unescapeName } from '../../lib/model/index.ts';
import { PushError } from './errors.ts';
import { type LabelPairs, sortLabels } from './group.ts';

const base64Suffix = '@base64';
const pathLengthMax = 8192;

/** `path` is percent-decoded and starts with `job/` or `job@base64/`. Throws PushError. */
export function parseGroupingKey(path: string): LabelPairs {
  if (path.length > pathLengthMax)
    throw new PushError(414, `the grouping key is longer than ${pathLengthMax} characters`);
  const [jobName = '', jobText = '', ...rest] = path.split('/');
  const job = jobName.endsWith(base64Suffix) ? decodeBase64(jobText, 'in job name ') : jobText;
  const parts = rest.join('/') === '' ? [] : rest;
  if (parts.length % 2 !== 0) {
    throw new PushError(400, `odd number of components in label string ${quoteGo(`/${parts.join('/')}`)}`);
  }
  const labels = new Map<string, string>();
  for (let i = 0; i < parts.length; i += 2) {
    const [given = '', value = ''] = parts.slice(i, i + 2);
    const isEncoded = given.endsWith(base64Suffix);
    const escaped = isEncoded ? given.slice(0, -base64Suffix.length) : given;
    const name = unescapeName(escaped, 'values');
    if (!isPushableLabelName(name)) throw new PushError(400, `improper label name ${quoteGo(escaped)}`);
    labels.set(name, isEncoded ? decodeBase64(value, `for label ${escaped}=`) : value);
  }
  if (job === '') throw new PushError(400, 'job name is required');
  return sortLabels(labels.set('job', job));
}

export const isPushableLabelName = (name: string): boolean =>
  isValidLabelName(name) && !name.startsWith('__');

function decodeBase64(text: string, where: string): string {
  const digits = /^([\w-]*)=*$/.exec(text)?.[1];
  const bytes = Buffer.from(text, 'base64url');
  if (digits !== undefined && digits.length % 4 !== 1 && isUtf8(bytes)) return bytes.toString();
  throw new PushError(
    400,
    `invalid base64 encoding ${where}${quoteGo(text)}: expected UTF-8 text in URL-safe base64`,
  );
}

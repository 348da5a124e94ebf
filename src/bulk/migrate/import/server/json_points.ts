/**
 * Reads the float samples of a query's response straight from its bytes. `JSON.parse` makes an array and a string for each
 * sample, which takes more time than all the rest of an import.
 */
import { parseFloatBytes } from '../../../../collect/scrape/index.ts';
import { setNormalNaN } from '../../../../lib/model/index.ts';

export interface Points {
  readonly timestamps: Float64Array;
  readonly values: Float64Array;
}

/** Within a JSON string, the second quote would follow a backslash. */
const listStart = Buffer.from('"values":[[');
const listAt = '"values":'.length;
const [quote, comma, opening, closing] = Buffer.from('",[]');
/** The length of `[1,"1"],`. */
const pointBytesMin = 8;
const number = new Float64Array(1);

/**
 * In `rest`, each list of `values` is replaced by its index in `lists`. A list that has white space or an error stays as it
 * is, for `JSON.parse`.
 */
export function takePoints(body: Buffer): { rest: Buffer; lists: Points[] } {
  const pieces: Buffer[] = [];
  const lists: Points[] = [];
  let copied = 0;
  for (let found = body.indexOf(listStart); found >= 0;) {
    const start = found + listAt;
    const end = body.indexOf(']]', start) + 2;
    if (end < start) break;
    const points = pointsOf(body, start + 1, end);
    if (points !== undefined) {
      pieces.push(body.subarray(copied, start), Buffer.from(String(lists.push(points) - 1)));
      copied = end;
    }
    found = body.indexOf(listStart, end);
  }
  return { rest: Buffer.concat([...pieces, body.subarray(copied)]), lists };
}

/** `body[start, end)` must be like `[1.5,"2"],[3,"4"]]`. */
function pointsOf(body: Buffer, start: number, end: number): Points | undefined {
  const countMax = Math.floor((end - start) / pointBytesMin);
  const [timestamps, values] = [new Float64Array(countMax), new Float64Array(countMax)];
  let count = 0;
  for (let at = start; at < end; count++) {
    if (body[at++] !== opening) return undefined;
    const timeAt = at;
    while (at < end && body[at] !== comma) at++;
    if (!parseFloatBytes(body, timeAt, at, number) || body[at + 1] !== quote) return undefined;
    const timeMs = Math.round((number[0] as number) * 1000);
    at += 2;
    const valueAt = at;
    while (at < end && body[at] !== quote) at++;
    if (!Number.isFinite(timeMs) || !parseFloatBytes(body, valueAt, at, number)) return undefined;
    if (body[at + 1] !== closing || body[at + 2] !== (at + 3 === end ? closing : comma)) return undefined;
    timestamps[count] = timeMs;
    if (Number.isNaN(number[0])) setNormalNaN(values, count);
    else values[count] = number[0] as number;
    at += 3;
  }
  return { timestamps: timestamps.slice(0, count), values: values.slice(0, count) };
}

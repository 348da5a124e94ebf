/** JSON.stringify for responses whose lists are too long to encode at once. */
import { concatBytes, type Steps } from '../../lib/base/index.ts';

const charactersPerStep = 1 << 17;
const encoder = new TextEncoder();

function* textsOf(value: object, lists: readonly string[]): Generator<string> {
  const isList = (name: string): boolean => lists.includes(name) && Reflect.get(value, name)?.length > 0;
  if (!lists.some(isList)) return yield JSON.stringify(value);
  const fields = Object.entries(value).filter(([, field]) => field !== undefined);
  for (const [i, [name, field]] of fields.entries()) {
    yield `${i === 0 ? '{' : ','}${JSON.stringify(name)}:${isList(name) ? '[' : JSON.stringify(field)}`;
    if (!isList(name)) continue;
    for (const [at, item] of field.entries()) {
      yield* textsOf(item, lists);
      yield at === field.length - 1 ? ']' : ',';
    }
  }
  yield '}';
}

/** `lists` names the fields that hold long lists of objects, in `value` and in the items of such lists. */
export function* jsonInSteps(value: object, lists: readonly string[]): Steps<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let pending = '';
  for (const text of textsOf(value, lists)) {
    pending += text;
    if (pending.length < charactersPerStep) continue;
    chunks.push(encoder.encode(pending));
    pending = '';
    yield;
  }
  return concatBytes([...chunks, encoder.encode(pending)]);
}
